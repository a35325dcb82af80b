//! A program with marks and defects, which its argument selects. Tests find its lines by the comments at their ends.
#![forbid(unsafe_code)]

use std::io::Write as _;
use std::pin::pin;
use std::task::{Context, Waker};

use tumult_marks::{buggify, reachable, sometimes};

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match &*arguments[0] {
        "marks" => {
            for order in 0..10 {
                sometimes!("an order is even", order % 2 == 0);
                sometimes!("an order is large", order > 10);
            }
            println!("fired {}", (0..10).filter(|_| buggify!("the bank is slow", 1.0)).count());
        }
        "refund" => reachable!("an order is refunded"),
        "unreachable" => tumult_marks::unreachable!("an order is lost", arguments.len() > 1), // the mark
        "point" => {
            println!("before");
            assert!(pin!(tumult_marks::point("paid")).poll(&mut Context::from_waker(Waker::noop())).is_ready());
            println!("after");
        }
        "panic" => check_order(arguments.len()), // the caller of the panic
        "thread panics" => drop(std::thread::spawn(|| check_order(1)).join()),
        "assertions" => write_assertions(&arguments[1..]),
        #[cfg(target_arch = "x86_64")]
        "features" => println!("{} {}", is_x86_feature_detected!("sse4.2"), is_x86_feature_detected!("xsave")),
        other => panic!("unknown argument `{other}`"),
    }
}

#[inline(never)]
fn check_order(order: usize) {
    assert_eq!(order, 2, "wrong order"); // the panic
}

/// Writes lines in pieces, and makes the other calls with which the SDKs of Antithesis prepare their file.
fn write_assertions(lines: &[String]) {
    let mut file = std::fs::File::create(std::env::var("ANTITHESIS_SDK_LOCAL_OUTPUT").unwrap()).unwrap();
    file.set_len(0).unwrap();
    file.set_permissions(file.metadata().unwrap().permissions()).unwrap();
    for piece in (lines.join("\n") + "\n").as_bytes().chunks(100) {
        file.write_all(piece).unwrap();
    }
}
