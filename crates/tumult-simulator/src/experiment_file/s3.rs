//! The server `s3`, which only a build with the feature of that name contains.

use tumult_sim::Sim;

/// The reason for which a build without the feature refuses the server.
pub(super) const MISSING: &str = "this build has no S3 server; install the command again with `--features s3`";

/// Adds the server to a simulation.
#[cfg(feature = "s3")]
pub(super) fn declare(sim: &mut Sim, name: &str, buckets: &[String]) {
    buckets.iter().fold(tumult_s3::S3::new(name), |server, bucket| server.bucket(bucket)).declare(sim);
}

#[cfg(not(feature = "s3"))]
pub(super) fn declare(_: &mut Sim, _: &str, _: &[String]) {
    unreachable!("the checks refuse this server");
}

/// Returns the names of the rules that stand for the faults of a server.
#[cfg(feature = "s3")]
pub(super) fn rules(server: &str) -> Vec<String> {
    tumult_s3::S3Fault::ALL.iter().map(|fault| fault.rule_name(server)).collect()
}

#[cfg(not(feature = "s3"))]
pub(super) const fn rules(_: &str) -> Vec<String> {
    vec![]
}

/// Returns the variables that lead the AWS SDKs and `object_store` to this `port` of the loopback.
pub(super) fn variables(port: u16) -> Vec<(&'static str, String)> {
    // With an address, clients put the bucket into the path, and not into the host name.
    let endpoint = format!("http://127.0.0.1:{port}");
    let all = [
        ("AWS_ENDPOINT_URL", endpoint.as_str()),
        ("AWS_REGION", "us-east-1"),
        ("AWS_ACCESS_KEY_ID", "simulated"),
        ("AWS_SECRET_ACCESS_KEY", "simulated"),
        ("AWS_ALLOW_HTTP", "true"),
        ("AWS_EC2_METADATA_DISABLED", "true"),
    ];
    all.map(|(name, value)| (name, value.to_owned())).into()
}
