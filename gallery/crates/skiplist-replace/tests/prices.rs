//! Threads update and read the prices of a few products. No product is ever removed.

use std::thread::scope;

use crossbeam_skiplist::SkipMap;
use tumult_sim::Sim;
use tumult_sim::process::{program, random_below};

const PRODUCTS: u64 = 3;

fn trade() {
    let prices: SkipMap<u64, u64> = (0..PRODUCTS).map(|product| (product, 100)).collect();
    let step = || {
        let product = random_below(PRODUCTS);
        if random_below(2) == 0 {
            prices.insert(product, random_below(200));
        } else {
            assert!(prices.contains_key(&product), "product {product} has no price");
        }
    };
    scope(|threads| (0..2).for_each(|_| _ = threads.spawn(|| (0..4).for_each(|_| step()))));
}

#[tumult_sim::test]
fn each_product_has_a_price(sim: &mut Sim) {
    sim.client("program", program(trade));
    sim.run();
}
