//! The macros that turn the entries of the table into [`What`](super::What), [`FaultKind`](super::FaultKind) and their
//! methods.
//!
//! An enum must be declared in one piece, but the entries do not fit into one file. So `family!` stores the entries of
//! a file, `join_families!` concatenates them, and `table!` generates the code: one `match` for each clause.

/// Stores the entries of one file in the macro `entries!`.
macro_rules! family {
    ($($entries:tt)*) => {
        macro_rules! entries {
            ($families:tt $earlier:tt) => {
                join_families!($families $earlier [$($entries)*]);
            };
        }
        pub(super) use entries;
    };
}

/// Takes the remaining families, the entries of the earlier ones and those of the current one. Passes all entries to
/// the next family, and in the end to `table!`.
macro_rules! join_families {
    ([$next:ident $($families:ident)*] [$($earlier:tt)*] [$($current:tt)*]) => {
        $next::entries!([$($families)*] [$($earlier)* $($current)*]);
    };
    ([] [$($earlier:tt)*] [$($current:tt)*]) => {
        table!($($earlier)* $($current)*);
    };
}

/// Generates both enums, their methods and the constructors. In the `match` for an optional clause, the arm of an entry
/// without the clause is empty, and the default follows the `match`.
macro_rules! table {
    ($(
        $(#[$doc:meta])*
        $name:ident($($(#[$serde:meta])* $field:ident: $type:ty),+) {
            // Kinds that share a variant differ in its second field, whose value follows `for`.
            $($(#[$kind_doc:meta])* kind: $kind:ident = $verb:literal in $category:ident $(for $latent:path)?,)+
            text: [$($form:expr),+ $(,)?],
            $(instant: $instant:expr,)?
            $(processes: $processes:expr,)?
            $(flaw: |$lasts:pat_param| $flaw:expr,)*
            $(weight: $weight:expr,)?
            $(needs: $needs:expr,)?
            draw: |$drawn:ident| $draw:expr,
            effects: |$builder:ident| $effects:expr,
            $(amount: $amount:expr,)?
            $(harm: $harm:expr,)?
            $($(#[$fn_doc:meta])* pub fn $($fn_name:ident)/+ ($($parameters:tt)*) $(=> $what:expr)?;)+
        }
    )*) => {
        /// The effect of a fault.
        #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        #[non_exhaustive]
        pub enum What<P = String> {
            $($(#[$doc])* $name($($(#[$serde])* $type),+),)*
        }

        /// The kind of a fault; the verb of its line in a plan.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        #[non_exhaustive]
        pub enum FaultKind {
            $($($(#[$kind_doc])* $kind,)+)*
        }

        impl Fault {
            $($(constructor!($name, $(#[$fn_doc])* $($fn_name)/+ ($($parameters)*) $(=> $what)?);)+)*
        }

        impl FaultKind {
            /// All kinds, in declaration order.
            pub const ALL: [Self; [$($($verb,)+)*].len()] = [$($(Self::$kind,)+)*];

            /// Returns the kind's verb in the text of a plan.
            pub const fn verb(self) -> &'static str {
                match self { $($(Self::$kind => $verb,)+)* }
            }

            /// Returns the category in journals.
            pub(crate) const fn category(self) -> Category {
                match self { $($(Self::$kind => Category::$category,)+)* }
            }

            /// Returns the disk fault of this kind, if it is one that causes no error.
            pub(super) const fn latent(self) -> Option<Latent> {
                match self { $($(Self::$kind => { $(return Some($latent);)? })+)* }
                None
            }

            /// Returns why faults of this kind cannot have a duration, if they are instantaneous.
            pub(super) const fn flaw_of_lasting(self) -> Option<&'static str> {
                match self { $($(Self::$kind)|+ => { $(return Some($instant);)? })* }
                None
            }

            /// Returns the weight in the default profile.
            pub(super) const fn default_weight(self) -> u32 {
                match self { $($(Self::$kind)|+ => { $(return $weight;)? })* }
                1
            }

            /// Returns the prerequisites for drawing a fault of this kind.
            pub(super) const fn needs(self) -> Needs {
                match self { $($(Self::$kind)|+ => { $(return $needs;)? })* }
                Needs::Target
            }

            /// Draws a fault of this kind.
            pub(super) fn draw(self, drawn: &mut FaultDraw<'_>) -> What {
                match self { $($(Self::$kind)|+ => { let $drawn = drawn; $draw })* }
            }

            /// Parses the fields that follow the verb.
            pub(super) fn parse_fields(self, tokens: &mut Tokens) -> Result<What, ParseError> {
                Ok(match self { $($(Self::$kind)|+ => What::$name($($form.parse(tokens)?),+),)* })
            }
        }

        #[allow(unused_variables, reason = "a clause need not use every field")]
        impl<P> What<P> {
            /// Returns the kind of the fault.
            pub fn kind(&self) -> FaultKind {
                match self { $($(Self::$name { $(1: $latent,)? .. } => FaultKind::$kind,)+)* }
            }

            /// Returns the processes that the fault names, in order; an empty list for a fault that affects all
            /// processes.
            pub fn processes(&self) -> Vec<&P> {
                match self { $(Self::$name($($field),+) => { $(return $processes;)? })* }
                self.processes_of_fields()
            }

            /// Converts the process identifiers with `f`.
            pub(crate) fn map<'a, Q>(&'a self, f: &mut dyn FnMut(&'a P) -> Q) -> What<Q> {
                match self { $(Self::$name($($field),+) => What::$name($(Field::<P, Q, _>::map($field, f)),+),)* }
            }

            /// Returns the message of the first `flaw` clause that applies.
            pub(super) fn flaw_of_fields(&self, lasts: Option<Duration>) -> Option<&'static str>
            where
                P: PartialEq,
            {
                match self { $(Self::$name($($field),+) => {
                    $(if let flaw @ Some(_) = { let $lasts = lasts; $flaw } { return flaw; })*
                })* }
                None
            }
        }

        #[allow(unused_variables, reason = "a clause need not use every field")]
        impl What {
            /// Prints the fields that follow the verb.
            pub(super) fn print_fields(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self { $(Self::$name($($field),+) => { $($form.print($field, f)?;)+ })* }
                Ok(())
            }

            /// Returns the field that contains the amount, if the fault has one.
            pub(super) fn amount_mut(&mut self) -> Option<Amount<'_>> {
                match self { $(Self::$name($($field),+) => { $(return Some($amount);)? })* }
                None
            }

            /// Returns the harm that budgets count.
            pub(super) fn harm(&self) -> Harm<'_> {
                match self { $(Self::$name($($field),+) => { $(return $harm;)? })* }
                Harm::None
            }
        }

        #[allow(unused_variables, reason = "a clause need not use every field")]
        impl What<ProcessId> {
            /// Adds the effects that inject and heal the fault. Fails if it names an unknown rule or name.
            pub(super) fn add_effects(&self, builder: &mut EffectBuilder<'_>) -> Result<(), Error> {
                match self { $(Self::$name($($field),+) => { let $builder = builder; $effects; })* }
                Ok(())
            }
        }
    };
}

/// Defines a constructor of the variant `$name`.
macro_rules! constructor {
    // The entry gives the value.
    ($name:ident, $(#[$doc:meta])* $new:ident($($arg:ident: $type:ty),* $(,)?) => $what:expr) => {
        $(#[$doc])*
        #[track_caller]
        pub fn $new($($arg: $type),*) -> Self {
            Self::new($what)
        }
    };
    // Each argument is converted to its field.
    ($name:ident, $(#[$doc:meta])* $new:ident($($arg:ident: $type:ty),* $(,)?)) => {
        constructor!($name, $(#[$doc])* $new($($arg: $type),*) => What::$name($(checked($arg)),*));
    };
    // The first field is the link between two processes, or all links.
    ($name:ident, $(#[$doc:meta])* $two:ident / $all:ident($($arg:ident: $type:ty),* $(,)?)) => {
        constructor!($name,
            $(#[$doc])*
            ///
            /// # Panics
            /// Panics if `a` and `b` are the same process, or an argument is out of range.
            $two(a: ProcessId, b: ProcessId $(, $arg: $type)*) => What::$name(Between::Two(a, b) $(, checked($arg))*)
        );
        constructor!($name,
            #[doc = concat!("Like [`", stringify!($two), "`](Self::", stringify!($two), "), between all processes.")]
            ///
            /// # Panics
            /// Panics if an argument is out of range.
            $all($($arg: $type),*) => What::$name(Between::Everyone $(, checked($arg))*)
        );
    };
}
