//! The list of two protocols in `docs/designs/scenarios.md`.

use seedbed::scenario::{AnyScenario, any};

use super::protocols as ids;

mod token {
    use seedbed::prelude::*;

    /// Whether this node has the token. Node 0 keeps it.
    #[derive(Clone, Debug, PartialEq, Eq, Hash)]
    pub struct Token(bool);

    impl Protocol for Token {
        types!();

        fn boot(ctx: &mut Context<Self>) -> Self {
            Token(ctx.me == NodeId(0))
        }

        fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
            if let Call(call, ()) = input {
                ctx.reply(call, ());
            }
        }
    }

    pub fn scenarios() -> Vec<Scenario<Token>> {
        let kept = Scenario::<Token>::new()
            .named("token/kept")
            .workload(|_| (NodeId(0), ()))
            .always("one token", |system| system.nodes().filter(|node| node.0).count() <= 1);
        vec![kept]
    }
}

fn all_scenarios() -> Vec<AnyScenario> {
    [any(ids::scenarios()), any(token::scenarios())].concat()
}

#[test]
fn one_test_takes_the_scenarios_of_two_protocols() {
    let scenarios = all_scenarios();
    let protocols = Vec::from_iter(scenarios.iter().map(AnyScenario::protocol));
    assert_eq!(protocols, ["ids", "ids", "ids", "token"]);
    seedbed::testing::test(scenarios);
}

#[test]
#[should_panic(expected = "two scenarios have the name token/kept")]
fn a_name_may_be_listed_only_once() {
    seedbed::testing::test([all_scenarios(), any(token::scenarios())].concat());
}
