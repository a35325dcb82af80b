//! A program reads a file. Then one blocking task parses it, and another adds up the numbers that it receives.

use std::error::Error;
use std::sync::mpsc::sync_channel;

use tokio::fs;
use tokio::task::spawn_blocking;
use tumult_sim::Sim;
use tumult_sim::process::program;

#[tokio::main]
async fn add_up() -> Result<(), Box<dyn Error>> {
    fs::write("/numbers", "1\n2\n3\n4\n").await?;
    let text = fs::read_to_string("/numbers").await?;
    let (sender, numbers) = sync_channel(1);
    let parse = spawn_blocking(move || {
        let numbers = text.lines().map(|line| line.parse::<u32>().expect("the line is a number"));
        numbers.for_each(|number| sender.send(number).expect("the other task receives"));
    });
    let sum = spawn_blocking(move || numbers.iter().sum::<u32>());
    parse.await?;
    assert_eq!(sum.await?, 10);
    Ok(())
}

#[tumult_sim::test]
fn all_numbers_are_added(sim: &mut Sim) {
    sim.client("program", program(add_up));
    sim.run();
}
