//! NATS: routes between brokers, and streams on a disk.

use std::thread::sleep;

use serde_json::{Value, json};
use tumult_servers::Nats;
use tumult_servers::clients::NatsClient;

use super::*;

#[tumult_sim::test(seeds = 2)]
fn two_brokers_of_three_deliver_messages_without_the_first(sim: &mut Sim) {
    let nats = Nats::new("nats").nodes(3).declare(sim);
    sim.fault(Fault::power_loss(nats.process()).at(SECOND));
    let main = move || {
        let addresses = nats.addresses();
        let mut subscriber = NatsClient::connect(&addresses[1], TIMEOUT)?;
        subscriber.subscribe("orders")?;
        let mut publisher = NatsClient::connect(&addresses[2], TIMEOUT)?;
        for order in ["before", "after"] {
            sleep(SECOND * 3 / 4);
            publisher.publish("orders", order)?;
            assert_eq!(subscriber.receive()?.payload, order);
        }
        assert!(NatsClient::connect(&addresses[0], TIMEOUT).is_err());
        Ok::<_, Error>(())
    };
    sim.client("client", program(main));
    sim.run();
}

#[tumult_sim::test(seeds = 2)]
fn stream_keeps_its_messages_when_the_broker_is_killed(sim: &mut Sim) {
    let nats = Nats::new("nats").jetstream().option("max_payload", 1000).declare(sim);
    sim.fault(Fault::kill(nats.process()).at(SECOND).lasting(SECOND));
    let request = move |subject: &str, message: &str| {
        let answer = NatsClient::connect(&nats.address(), TIMEOUT)?.request(subject, message)?;
        Ok::<Value, Error>(serde_json::from_str(&answer.payload).unwrap())
    };
    let main = move || {
        request("$JS.API.STREAM.CREATE.orders", &json!({ "name": "orders", "storage": "file" }).to_string())?;
        assert_eq!(request("orders", "first")?["seq"], 1);
        sleep(2 * SECOND);
        assert_eq!(retry(|| request("$JS.API.STREAM.INFO.orders", ""))["state"]["messages"], 1);
        assert!(request("orders", &"x".repeat(1001)).is_err(), "the option limits the size of a message");
        Ok::<_, Error>(())
    };
    sim.client("client", program(main));
    sim.time_limit(30 * SECOND);
    sim.run();
}
