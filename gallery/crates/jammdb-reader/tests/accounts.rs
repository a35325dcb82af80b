//! One thread moves money between accounts, while others add up the balances.

use std::thread::{scope, sleep};
use std::time::Duration;

use jammdb::{DB, Error};
use tumult_sim::Sim;
use tumult_sim::process::{program, random_below};

const ACCOUNTS: u8 = 4;
const BALANCE: u8 = 50;

fn transfer(database: &DB, from: u8, to: u8) -> Result<(), Error> {
    let write = database.tx(true)?;
    let accounts = write.get_bucket("accounts")?;
    for (account, amount) in [(from, -1), (to, 1)] {
        let balance = accounts.get_kv([account]).expect("the account exists").value()[0];
        accounts.put([account], [balance.wrapping_add_signed(amount)])?;
    }
    write.commit()
}

fn total(database: &DB) -> Result<u32, Error> {
    let read = database.tx(false)?;
    let accounts = read.get_bucket("accounts")?;
    Ok(accounts.kv_pairs().map(|account| u32::from(account.value()[0])).sum())
}

fn bank() -> Result<(), Error> {
    let database = DB::open("/bank.db")?;
    let write = database.tx(true)?;
    let accounts = write.create_bucket("accounts")?;
    for account in 0..ACCOUNTS {
        accounts.put([account], [BALANCE])?;
    }
    write.commit()?;
    scope(|threads| {
        for _ in 0..3 {
            threads.spawn(|| {
                for _ in 0..10 {
                    assert_eq!(total(&database).unwrap(), u32::from(ACCOUNTS * BALANCE));
                    sleep(Duration::from_micros(random_below(3_000)));
                }
            });
        }
        let any = || random_below(ACCOUNTS.into()) as u8;
        (0..20).try_for_each(|_| transfer(&database, any(), any()))
    })
}

#[tumult_sim::test(faults = ["slow-threads"])]
fn readers_see_the_whole_sum(sim: &mut Sim) {
    sim.client("bank", program(bank));
    sim.run();
}
