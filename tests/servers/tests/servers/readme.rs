//! The example of an executable with Redis, to which `README.md` links.

use std::io::{self, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use tumult_sim::process;
use tumult_sim::servers::Redis;

use super::*;

#[tumult_sim::test(seeds = 20)]
fn orders_survive_a_power_loss(sim: &mut Sim) {
    let db = Redis::new("db").option("appendonly", "yes").option("appendfsync", "always").declare(sim);
    sim.process("shop", process::command(env!("CARGO_BIN_EXE_shop")).env("DB", db.address()).ready_on_port(80));
    sim.client("customer", process::program(place_and_check_orders));
    sim.fault(Fault::power_loss(db.process()).at(Duration::from_secs(1)).lasting(Duration::from_secs(1)));
    sim.run();
}

/// Places orders before and after the power loss, and then repeats them.
fn place_and_check_orders() {
    let place = |order: u32| {
        let mut shop = TcpStream::connect("shop:80")?;
        shop.write_all(format!("{order}\n").as_bytes())?;
        let answer = io::read_to_string(shop)?;
        if answer.is_empty() { Err(io::Error::from(io::ErrorKind::UnexpectedEof)) } else { Ok(answer) }
    };
    for order in 0..5 {
        retry(|| place(order));
        std::thread::sleep(Duration::from_millis(300));
    }
    for order in 0..5 {
        assert_eq!(retry(|| place(order)), "known", "order {order} is lost");
    }
}
