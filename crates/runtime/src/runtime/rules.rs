//! Packet rules: closures of the user, called while the world is not borrowed.

use std::rc::Rc;

use super::Run;
use tumult_kernel::net::{PacketAction, PacketView, RuleOutcome};

/// Applies the rules to every packet that waits for them, and sends the packets on.
pub(crate) fn apply_rules(run: &Run) {
    loop {
        let waiting = std::mem::take(&mut run.world.borrow_mut().core.deferred.packets_for_rules);
        if waiting.is_empty() {
            return;
        }
        for packet in waiting {
            let (fate, rewritten) = ask_rules(run, packet);
            let world = &mut *run.world.borrow_mut();
            if let Some(bytes) = rewritten {
                world.net.packets.get_mut(packet).bytes = bytes;
            }
            world.net.put_on_link(&mut world.core, packet, fate);
        }
    }
}

/// Returns what the rules decide for a packet, and its new payload if a rule has rewritten it.
#[cold]
fn ask_rules(run: &Run, packet: u32) -> (RuleOutcome, Option<Vec<u8>>) {
    let rules: Vec<_> = {
        let (world, rules) = (run.world.borrow(), run.rules.borrow());
        let asked = rules.iter().filter(|r| r.named.is_none_or(|name| world.net.rules.is_on(name)));
        asked.map(|r| (r.named, Rc::clone(&r.rule))).collect()
    };
    // The packet is copied, because a rule may itself send packets.
    let (header, bytes) = {
        let world = run.world.borrow();
        let PacketView { from, from_port, to, to_port, bytes, tcp, at } = world.net.view(packet, world.now());
        (PacketView { from, from_port, to, to_port, bytes: &[], tcp, at }, bytes.to_vec())
    };
    let (mut fate, mut rewritten) = (RuleOutcome::default(), None::<Vec<u8>>);
    for (named, rule) in rules {
        let bytes = rewritten.as_deref().unwrap_or(&bytes);
        let verdict = rule(&PacketView { bytes, ..header });
        if let Some(name) = named.filter(|_| verdict != PacketAction::Pass) {
            run.world.borrow_mut().net.rules.hit(name);
        }
        if let Some(bytes) = fate.decide(verdict) {
            rewritten = Some(bytes);
        }
    }
    assert!(
        fate.copies <= RuleOutcome::COPIES_MAX,
        "failed to make {} copies of a packet: rules can make at most {}",
        fate.copies,
        RuleOutcome::COPIES_MAX
    );
    if header.tcp.is_some()
        && let Some(new) = rewritten.as_ref().filter(|new| new.len() != bytes.len())
    {
        panic!(
            "failed to rewrite a segment of {} bytes to {}: the length of a TCP segment cannot change; return as many \
             bytes",
            bytes.len(),
            new.len()
        );
    }
    (fate, rewritten)
}
