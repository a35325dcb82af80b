struct Sim;

#[tumult_macros::experiment]
fn survives(_sim: &mut Sim) {}

fn main() {}
