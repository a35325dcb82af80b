//! Pipes and stream pairs, used from a process.

use std::cell::RefCell;
use std::future::poll_fn;
use std::io::ErrorKind;
use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use tumult_sim::Sim;
use tumult_sim::fault::Fault;
use tumult_sim::net::{UnixStream, pipe};
use tumult_sim::task::spawn;
use tumult_sim::time::sleep;

const MS: Duration = Duration::from_millis(1);

fn run_in_process(function: impl AsyncFn() + 'static) {
    let mut sim = Sim::new(1);
    let p = sim.client("p", function);
    assert!(sim.run().output::<()>(p).is_some());
}

#[test]
fn long_writes_are_read_completely_and_in_order() {
    run_in_process(async || {
        let (mut reader, mut writer) = pipe().unwrap();
        let data: Vec<u8> = (0..300_000_u32).map(|n| (n % 251) as u8).collect();
        let sent = data.clone();
        spawn(async move { writer.write_all(&sent).await.unwrap() });
        let mut got = vec![];
        assert_eq!(reader.read_to_end(&mut got).await.unwrap(), data.len());
        assert!(got == data);
    });
}

#[test]
fn short_writes_to_a_shared_pipe_are_atomic() {
    run_in_process(async || {
        let (mut reader, writer) = pipe().unwrap();
        let writer = Rc::new(RefCell::new(writer));
        for n in 0..8_u8 {
            let writer = Rc::clone(&writer);
            spawn(async move {
                for _ in 0..40 {
                    let all = poll_fn(|cx| pin!(writer.borrow_mut().write(&[n; 1000])).poll(cx)).await;
                    assert_eq!(all.unwrap(), 1000);
                }
            });
        }
        drop(writer);
        let mut record = [0; 1000];
        for _ in 0..8 * 40 {
            reader.read_exact(&mut record).await.unwrap();
            assert!(record.iter().all(|b| *b == record[0]), "a record comes from one writer");
        }
        assert_eq!(reader.read(&mut record).await.unwrap(), 0);
    });
}

#[test]
fn full_pipe_blocks_its_writer_and_empty_pipe_its_reader() {
    run_in_process(async || {
        let (mut reader, mut writer) = pipe().unwrap();
        assert_eq!(reader.try_read(&mut [0; 9]).unwrap_err().kind(), ErrorKind::WouldBlock);
        assert_eq!(writer.write(&vec![0; 100_000]).await.unwrap(), 64 << 10);
        assert_eq!(writer.try_write(b"x").unwrap_err().kind(), ErrorKind::WouldBlock);
        let late = spawn(async move {
            writer.write_all(b"x").await.unwrap();
            tumult_sim::time::now()
        });
        sleep(MS).await;
        reader.read_exact(&mut [0; 1000]).await.unwrap();
        assert_eq!(late.await.unwrap(), tumult_base::Time::ZERO + MS);
    });
}

#[test]
fn dropping_one_end_of_a_pipe_closes_the_other() {
    run_in_process(async || {
        let (reader, mut writer) = pipe().unwrap();
        drop(reader);
        assert_eq!(writer.write(b"x").await.unwrap_err().kind(), ErrorKind::BrokenPipe);
        let (mut reader, writer) = pipe().unwrap();
        spawn(async move {
            sleep(MS).await;
            drop(writer);
        });
        assert_eq!(reader.read(&mut [0; 9]).await.unwrap(), 0);
    });
}

#[test]
fn stream_pair_shuts_down_each_direction_separately() {
    run_in_process(async || {
        let (mut a, mut b) = UnixStream::pair().unwrap();
        a.write_all(b"to b").await.unwrap();
        b.write_all(b"to a").await.unwrap();
        a.shutdown().await.unwrap();
        assert_eq!(a.write(b"x").await.unwrap_err().kind(), ErrorKind::BrokenPipe);
        let mut got = vec![];
        b.read_to_end(&mut got).await.unwrap();
        assert_eq!(got, b"to b");
        b.write_all(b"!").await.unwrap();
        drop(b);
        let mut got = vec![];
        a.read_to_end(&mut got).await.unwrap();
        assert_eq!(got, b"to a!");
    });
}

#[test]
fn dropping_a_stream_with_unread_data_resets_its_pair() {
    run_in_process(async || {
        let (mut a, mut b) = UnixStream::pair().unwrap();
        a.write_all(b"unread").await.unwrap();
        b.write_all(b"last").await.unwrap();
        drop(b);
        let mut got = [0; 4];
        a.read_exact(&mut got).await.unwrap();
        assert_eq!(a.read(&mut got).await.unwrap_err().kind(), ErrorKind::ConnectionReset);
        assert_eq!(a.read(&mut got).await.unwrap(), 0);
        assert_eq!(a.write(b"x").await.unwrap_err().kind(), ErrorKind::BrokenPipe);
    });
}

#[test]
fn pipes_use_descriptors_and_are_closed_with_their_process() {
    let mut sim = Sim::new(1);
    let p = sim.client("p", || async {
        let mut held = vec![];
        let refused = loop {
            match pipe() {
                Ok(ends) => held.push(ends),
                Err(e) => break e,
            }
        };
        assert_eq!(refused.raw_os_error(), Some(24));
        held[0].1.write_all(b"of this life").await.unwrap();
        if tumult_sim::process::incarnation().0 == 0 {
            sleep(Duration::from_secs(60)).await;
        }
        let at_first = held.len();
        held.pop();
        assert!(UnixStream::pair().is_ok(), "dropped pipes free their descriptors");
        at_first
    });
    sim.descriptor_limit(p, 7);
    sim.fault(Fault::restart(p).at(10 * MS));
    assert_eq!(sim.run().output::<usize>(p), Some(&3));
}
