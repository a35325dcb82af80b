//! A sensor publishes readings with QoS 1, which means "at least once". Its connection to the broker breaks at times.

use std::collections::BTreeSet;
use std::error::Error;
use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use bytes::BytesMut;
use rumqttc::mqttbytes::{self, v4};
use rumqttc::{AsyncClient, ConnAck, ConnectReturnCode, MqttOptions, Packet, PingResp, PubAck, QoS};
use tokio::time::sleep;
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::process::program;
use tumult_sim::{Observed, Sim};

type Readings = Observed<BTreeSet<String>>;

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// Stands in for an MQTT broker: stores and acknowledges all readings.
fn serve(arrived: &Readings) -> io::Result<()> {
    for stream in TcpListener::bind("0.0.0.0:1883")?.incoming() {
        let (stream, arrived) = (stream?, arrived.clone());
        std::thread::spawn(move || answer(stream, &arrived));
    }
    Ok(())
}

fn answer(mut stream: TcpStream, arrived: &Readings) -> Result<(), Box<dyn Error + Send + Sync>> {
    let (mut received, mut answers, mut part) = (BytesMut::new(), BytesMut::new(), [0; 4096]);
    loop {
        match v4::read(&mut received, 4096) {
            Ok(Packet::Connect(_)) => ConnAck::new(ConnectReturnCode::Success, true).write(&mut answers)?,
            Ok(Packet::Publish(message)) => {
                arrived.update(|all| all.extend([String::from_utf8_lossy(&message.payload).into_owned()]));
                PubAck::new(message.pkid).write(&mut answers)?
            }
            Ok(Packet::PingReq) => PingResp.write(&mut answers)?,
            Err(mqttbytes::Error::InsufficientBytes(_)) => match stream.read(&mut part)? {
                0 => return Ok(()),
                length => {
                    received.extend_from_slice(&part[..length]);
                    continue;
                }
            },
            other => return Err(format!("unexpected: {other:?}").into()),
        };
        stream.write_all(&answers.split())?;
    }
}

#[tokio::main(flavor = "current_thread")]
async fn publish(arrived: &Readings) -> Result<(), Box<dyn Error>> {
    let mut options = MqttOptions::new("sensor", "broker", 1883);
    options.set_clean_session(false).set_pending_throttle(ms(50));
    let (client, mut connection) = AsyncClient::new(options, 10);
    tokio::spawn(async move {
        loop {
            if connection.poll().await.is_err() {
                sleep(ms(100)).await;
            }
        }
    });
    for n in 0..200 {
        client.publish("readings", QoS::AtLeastOnce, false, n.to_string()).await?;
        sleep(ms(20)).await;
    }
    sleep(ms(10_000)).await;
    let lost: Vec<_> = (0..200).filter(|n| arrived.read(|all| !all.contains(&n.to_string()))).collect();
    assert!(lost.is_empty(), "lost readings: {lost:?}");
    Ok(())
}

#[tumult_sim::test]
fn all_readings_arrive(sim: &mut Sim) {
    let arrived = sim.observe("arrived readings", BTreeSet::new());
    let stored = arrived.clone();
    sim.process("broker", program(move || serve(&stored)));
    sim.client("sensor", program(move || publish(&arrived)));
    let network = Profile::default().only([FaultKind::Partition, FaultKind::Reset]);
    sim.draw_faults(network.every(ms(300)).lasting(ms(50), ms(500)), ms(4000));
    sim.run();
}
