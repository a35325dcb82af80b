//! Methods of [`Sim`] for the network: links, TCP and UDP settings, and packet rules.

use std::rc::Rc;

use super::links::LinkSelection;
use super::{LinkSetter, Process, Sim};
use tumult_runtime::net::{PacketAction, PacketView, make_rule};

impl Sim {
    /// Returns a setter for the two links between `a` and `b`.
    pub fn link(&mut self, a: Process, b: Process) -> LinkSetter<'_> {
        LinkSetter::new(&self.run, LinkSelection::Pairs(vec![(a, b), (b, a)]))
    }

    /// Returns a setter for the link from `from` to `to` alone. The opposite direction keeps its parameters.
    pub fn link_one_way(&mut self, from: Process, to: Process) -> LinkSetter<'_> {
        LinkSetter::new(&self.run, LinkSelection::Pairs(vec![(from, to)]))
    }

    /// Returns a setter for all links that were not set individually.
    pub fn links(&mut self) -> LinkSetter<'_> {
        LinkSetter::new(&self.run, LinkSelection::All)
    }

    /// Sets whether the network and the disks also behave in ways that are legal but almost never seen.
    /// `TUMULT_REALISM` overrides this setting.
    ///
    /// # Panics
    /// Panics if the simulation has started.
    #[track_caller]
    pub fn realism(&mut self, realism: tumult_kernel::Realism) {
        assert!(!self.has_started(), "failed to set the realism: the simulation has started; set it earlier");
        self.run.world.borrow_mut().net.tcp.common.realism = self.config.search.realism.unwrap_or(realism);
    }

    /// Sets the TCP parameters of all machines, from now on.
    ///
    /// ```
    /// use std::time::Duration;
    /// use tumult_sim::{Sim, net::TcpConfig};
    /// let mut sim = Sim::new(1);
    /// // Connections time out after three retransmissions, and every segment arrives in two pieces.
    /// sim.tcp(TcpConfig::default().retries(3).split(1.0));
    /// ```
    pub fn tcp(&mut self, config: tumult_runtime::net::TcpConfig) {
        self.run.world.borrow_mut().net.tcp.common.config = config;
    }

    /// Sets the datagram parameters of all machines, from now on.
    ///
    /// ```
    /// use tumult_sim::{Bytes, Sim, net::UdpConfig};
    /// let mut sim = Sim::new(1);
    /// // As on the Internet, where many routers drop fragments: datagrams of more than 1,472 bytes are lost.
    /// sim.udp(UdpConfig::default().longest(Bytes(1472)));
    /// ```
    pub fn udp(&mut self, config: tumult_runtime::net::UdpConfig) {
        self.run.world.borrow_mut().net.udp = config;
    }

    /// Declares a packet rule that is inactive until a fault activates it: [`Fault::rule`](crate::fault::Fault::rule),
    /// or `rule` and this name in the text of a plan. The rule is active while at least one such fault is. It keeps its
    /// position among all rules, and counts packets from the first one that it sees.
    ///
    /// ```
    /// use std::time::Duration;
    /// use tumult_sim::{Sim, fault::Fault, net::{self, Mailbox}};
    /// # use serde::{Deserialize, Serialize};
    /// #[derive(Serialize, Deserialize)]
    /// enum Message { Vote(u64), Ack(u64) }
    ///
    /// let mut sim = Sim::new(1);
    /// sim.rule("drop third ack", net::packets().to_port(9).decoded(|m: &Message| matches!(m, Message::Ack(_))).nth(3).drop());
    /// sim.fault(Fault::rule("drop third ack").at(Duration::ZERO));
    /// # let server = sim.client("server", || async {
    /// #     let mut inbox = Mailbox::bind(9).await.unwrap();
    /// #     let mut acks = vec![];
    /// #     while acks.len() < 4 {
    /// #         if let (Message::Ack(n), _) = inbox.recv().await.unwrap() { acks.push(n); }
    /// #     }
    /// #     acks
    /// # });
    /// # sim.process("client", || async {
    /// #     let outbox = Mailbox::bind(0).await.unwrap();
    /// #     for n in 1..=5 {
    /// #         outbox.send("server:9", &Message::Vote(n)).unwrap();
    /// #         outbox.send("server:9", &Message::Ack(n)).unwrap();
    /// #     }
    /// # });
    /// # assert_eq!(sim.run().output::<Vec<u64>>(server).unwrap(), &[1, 2, 4, 5]);
    /// ```
    ///
    /// # Panics
    /// Panics if `name` is empty, or if another rule has the same name.
    #[track_caller]
    pub fn rule(&mut self, name: &str, rule: impl Fn(&PacketView<'_>) -> PacketAction + 'static) {
        assert!(!name.is_empty(), "failed to declare a rule: its name is empty; write the name that fault plans use");
        let declared = self.run.world.borrow_mut().net.rules.declare(name);
        let Some(id) = declared else {
            panic!("failed to declare the rule `{name}`: the name is already taken; choose another");
        };
        make_rule(&self.run, Some(id), Rc::new(rule));
    }
}
