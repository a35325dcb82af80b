//! Faults of the names and packet rules that a simulation declares.

family! {
    /// Makes lookups of the name fail in this way.
    NameFailure(name: String, how: NameFailure) {
        /// Lookups of a name fail.
        kind: NameFailure = "name-failure" in Network,
        text: [NAME, NAME_FAILURE],
        flaw: |_| name.is_empty().then_some(names::EMPTY),
        needs: Needs::Name,
        draw: |d| {
            let how = d.one_of(&NameFailure::ALL);
            What::NameFailure(d.name(), how)
        },
        effects: |m| m.name(name, NameChange::Fail(Some(*how)))?,
        harm: Harm::Resolves(name, &[]),
        /// Makes lookups of `name` fail with `how`. The simulation declares the name; see
        /// [`Sim::alias`](crate::sim::Sim::alias).
        ///
        /// # Panics
        /// Panics if `name` is empty.
        pub fn name_failure(name: impl Into<String>, how: NameFailure);
    }

    /// Makes lookups of the name return the value from before its last change.
    StaleName(name: String) {
        /// Lookups of a name return an outdated value.
        kind: StaleName = "stale-name" in Network,
        text: [NAME],
        flaw: |_| name.is_empty().then_some(names::EMPTY),
        needs: Needs::Name,
        draw: |d| What::StaleName(d.name()),
        effects: |m| m.name(name, NameChange::Stale(true))?,
        harm: Harm::Resolves(name, &[]),
        /// Makes lookups of `name` return the value from before its last change, like an outdated cache.
        ///
        /// # Panics
        /// Panics if `name` is empty.
        pub fn stale_name(name: impl Into<String>);
    }

    /// Makes the name resolve to these processes, whatever the simulation sets.
    NameChange(name: String, to: Vec<P>) {
        /// A name resolves to other processes.
        kind: NameChange = "name-change" in Network,
        text: [NAME, GROUP],
        flaw: |_| name.is_empty().then_some(names::EMPTY),
        flaw: |_| to
            .is_empty()
            .then_some("the name would not resolve to any process; add a process, or use `name-failure`"),
        needs: Needs::NameAndProcess,
        draw: |d| What::NameChange(d.name(), vec![d.one_of(d.all).to_owned()]),
        effects: |m| m.name(name, NameChange::Instead(Some(to.clone())))?,
        harm: Harm::Resolves(name, to),
        /// Makes `name` resolve to the processes `to`, whatever the simulation sets. Healing restores the value that is
        /// set then.
        ///
        /// # Panics
        /// Panics if `name` or `to` is empty, or `to` contains a process twice.
        pub fn name_change(name: impl Into<String>, to: impl IntoIterator<Item = ProcessId>)
            => What::NameChange(name.into(), to.into_iter().collect());
    }

    /// Applies this rule of the simulation to every packet.
    Rule(name: String) {
        /// A named rule is applied to packets.
        kind: Rule = "rule" in Network,
        text: [RULE],
        flaw: |_| name.is_empty().then_some("the rule has no name; expected a rule that the simulation declares"),
        needs: Needs::Rule,
        draw: |d| What::Rule(d.one_of(&d.profile.rules)),
        effects: |m| m.rule(name)?,
        /// Applies the rule `name` of the simulation to every packet. See [`Sim::rule`](crate::sim::Sim::rule).
        ///
        /// # Panics
        /// Panics if `name` is empty.
        pub fn rule(name: impl Into<String>);
    }
}

pub(super) const EMPTY: &str = "the name is empty; expected a name that the simulation declares";
