//! The example of a model, to which `README.md` links.

use std::time::Duration;
use tumult_sim::{Fault, Sim, net::rpc};

#[tumult_sim::test(seeds = 200)]
fn client_gets_an_answer_although_the_server_crashes(sim: &mut Sim) {
    let server = sim.process("server", || async {
        let server = rpc::Server::<u64, u64>::bind(80).await?;
        server.serve(|n, _from| async move { 2 * n }).await
    });
    let client = sim.client("client", || async {
        let server = rpc::Client::<u64, u64>::connect("server:80").await.unwrap();
        loop {
            if let Ok(answer) = server.call(&21, Duration::from_millis(100)).await {
                return answer;
            }
        }
    });
    sim.link(client, server).loss(0.1);
    sim.fault(Fault::kill(server).lasting(Duration::from_millis(300)));
    assert_eq!(sim.run().output::<u64>(client), Some(&42));
}
