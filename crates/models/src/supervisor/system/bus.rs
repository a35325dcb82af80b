//! The kernel `message_bus`: distributes events by topic, and refuses those without permission.

use std::collections::BTreeSet;
use std::io;

use tumult_sim::net::Mailbox;

use super::messages::{BUS, Event, Message, READER};
use super::topic::Members;
use super::{Kernel, Member, Observers, Policy, Topic};

/// Serves the bus.
pub(super) async fn run(policy: Policy, seen: Observers) -> io::Result<()> {
    let members = Members::new()?;
    let mailbox = Mailbox::<Message>::bind(BUS).await?;
    let mut blocked = BTreeSet::new();
    let deliver = |publisher: Member, topic: Topic, event: &Event| {
        let readers = topic.readers(&policy);
        if !readers.is_empty() {
            seen.deliveries.update(|d| d.delivers(publisher.name(), topic.name()));
        }
        let message = Message::Deliver(publisher, event.clone());
        readers.iter().try_for_each(|reader| mailbox.send((reader.name(), READER), &message))
    };
    loop {
        let (message, from) = mailbox.recv().await?;
        let publisher = members.at(from);
        match message {
            Message::Publish(topic, event) => match publisher {
                Some(publisher) if topic.permits(publisher, &policy) => deliver(publisher, topic, &event)?,
                _ => {
                    seen.violations.update(|count| *count += 1);
                    if blocked.contains(&from.ip()) {
                        continue;
                    }
                    let violation = Event::AccessViolation(from.ip(), topic);
                    deliver(Member::Kernel(Kernel::MessageBus), Topic::AccessViolation, &violation)?;
                }
            },
            Message::Block(address) if publisher.is_some() => {
                blocked.insert(address);
            }
            _ => {}
        }
    }
}
