//! The keys for applications refuse what could pass without checking anything.

use super::read;

const SHOP: &str = include_str!("../../../../../examples/shop/shop.toml");

#[test]
fn guide_shows_the_example() {
    assert!(std::fs::read_to_string(super::in_repository("docs/beyond-auto.md")).unwrap().contains(SHOP));
    read("shop.toml", SHOP).unwrap();
    let mode = "failure_mode = { id = 'FM_63', open = true, symptom = 'NO_OVERSELL' }";
    read("shop.toml", format!("{mode}\n{}", SHOP.replace("INV_001", "NO_OVERSELL"))).unwrap();
}

#[test]
fn mistakes_name_their_key_and_their_fix() {
    let (faults, claims) = ("random_faults = {}", "claims = \"exactly-once\"");
    for (from, to, message) in [
        (claims, "", "`workload[0].effects`: `effects` needs a claim"),
        ("effects.sql", "verify.sql", "`workload[0].claims`: nothing counts the jobs"),
        ("= {id}", "= {di}", "unknown placeholder `{di}`"),
        ("query.sql", "query.redis", "`servers` has no Redis"),
        ("query.sql", "query.command", "only `sql` can list the violations"),
        ("FROM jobs", "FROM jobs LIMIT {n}", "a query has no request number"),
        ("holds =", "query.expect = 'ok'\nholds =", "a mismatch would count as a missing sample"),
        ("holds = \"eventually\"", "within = '1s'", "applies only to `holds = \"eventually\"`"),
        ("method =", "attempts = 2, method =", "under a different ID"),
        ("effects.sql", "effects.expect = '(.)'\neffects.sql", "it would see only one row"),
        ("order_id FROM jobs\"", "count(*) FROM jobs\"\nmin = 0", "a count is never below this"),
        ("INV_001", "DUPLICATED", "invalid ID `DUPLICATED`: a built-in check has it"),
        ("INV_001", "no oversell", "invalid ID `no oversell`"),
        ("servers = [", "servers = [{ name = 'b', kind = 'mariadb' }, ", "name one with `server`"),
        ("restart = \"always\"", "restart_delay = '1s'", "add `restart`"),
        ("restart =", "one_off = true\nrestart =", "the command is `one_off`"),
        ("method =", "ca = 'ca.pem', method =", "only to a URL with `https`"),
        (faults, "random_faults.grace = '1s'", "add `shutdown` to `kinds`"),
        (faults, "random_faults.long_outage = '1s'", "longer than those in `lasting`"),
        (faults, "start_date = 'today'", "invalid date `today`"),
        (faults, "consistency = [{ workload = 'set', of = 'db', duration = '1s' }]", "set `phases` instead"),
    ] {
        let error = read("shop.toml", SHOP.replace(from, to)).expect_err(to);
        assert!(error.contains(message), "{error}");
    }
}
