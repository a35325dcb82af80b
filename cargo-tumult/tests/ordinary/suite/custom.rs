//! A harness that lists its tests with their kind, finds them only without it, and knows few options.

fn main() {
    let (options, filters): (Vec<_>, Vec<_>) = std::env::args().skip(1).partition(|word| word.starts_with("--"));
    assert!(options.iter().all(|it| ["--list", "--exact", "--nocapture", "--ignored"].contains(&&**it)));
    let has = |option: &str| options.iter().any(|it| it == option);
    let mut names = vec!["good", "bad"];
    names.extend(std::env::var("FROM_SHELL").map(|_| "absent"));
    names.retain(|name| !has("--ignored") && filters.iter().all(|filter| filter == name));
    if has("--list") {
        return names.iter().for_each(|name| println!("[ui] {name}: test"));
    }
    assert!(!names.contains(&"bad"));
    println!("test result: ok. {} passed; 0 failed; 0 ignored; 0 measured; 0 filtered out", names.len());
}
