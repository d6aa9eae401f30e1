//! A parser with a time limit.
//!
//! `sqlparser` backtracks at every nesting level, so forty nested calls would take it days. It cannot be interrupted,
//! but it calls its dialect frequently, and the dialect defined here checks the clock.

use std::{
    any::TypeId,
    cell::Cell,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    time::Duration,
};

use cpu_time::ThreadTime;
use datafusion::sql::sqlparser::{
    ast::{Expr, Statement},
    dialect::{Dialect, PostgreSqlDialect, Precedence},
    keywords::Keyword,
    parser::{Parser, ParserError},
};

/// The limit is on CPU time, because the SQL threads may have to wait for a processor.
const TIME_MAX: Duration = Duration::from_secs(2);
/// Reading the clock is a system call, so it is not done on every call.
const CALLS_PER_CLOCK_CHECK: u32 = 256;

/// Parses statements. Fails with [`ParserError::RecursionLimitExceeded`] if that takes too long.
pub(super) fn parse(sql: &str) -> Result<Vec<Statement>, ParserError> {
    let dialect = TimeLimitedDialect {
        started: ThreadTime::now(),
        calls: Cell::new(0),
    };
    match catch_unwind(AssertUnwindSafe(|| Parser::parse_sql(&dialect, sql))) {
        Ok(parsed) => parsed,
        Err(reason) if reason.is::<TimeLimitExceeded>() => Err(ParserError::RecursionLimitExceeded),
        Err(panic) => resume_unwind(panic),
    }
}

/// The panic payload that unwinds the parser. After an ordinary error the parser would only try the next alternative.
struct TimeLimitExceeded;

/// The Postgres dialect with a time limit.
#[derive(Debug)]
struct TimeLimitedDialect {
    started: ThreadTime,
    calls: Cell<u32>,
}

impl TimeLimitedDialect {
    fn check_deadline(&self) -> PostgreSqlDialect {
        let calls = self.calls.get().wrapping_add(1);
        self.calls.set(calls);
        if calls.is_multiple_of(CALLS_PER_CLOCK_CHECK) && self.started.elapsed() > TIME_MAX {
            resume_unwind(Box::new(TimeLimitExceeded));
        }
        PostgreSqlDialect {}
    }
}

/// Implements the listed methods by checking the deadline and then calling `PostgreSqlDialect`.
macro_rules! forward_to_postgres {
    ($($name:ident($($argument:ident: $kind:ty)?) -> $output:ty;)*) => {
        $(fn $name(&self $(, $argument: $kind)?) -> $output {
            self.check_deadline().$name($($argument)?)
        })*
    };
    ($($flag:ident)*) => {
        forward_to_postgres! { $($flag() -> bool;)* }
    };
}

/// Forwards every method that `PostgreSqlDialect` overrides. Compare the lists when upgrading `sqlparser`.
impl Dialect for TimeLimitedDialect {
    forward_to_postgres! {
        dialect() -> TypeId;
        parse_prefix(parser: &mut Parser<'_>) -> Option<Result<Expr, ParserError>>;
        get_next_precedence(parser: &Parser<'_>) -> Option<Result<u8, ParserError>>;
        prec_value(precedence: Precedence) -> u8;
        identifier_quote_style(identifier: &str) -> Option<char>;
        is_reserved_for_identifier(keyword: Keyword) -> bool;
        is_delimited_identifier_start(sign: char) -> bool;
        is_identifier_start(sign: char) -> bool;
        is_identifier_part(sign: char) -> bool;
        is_custom_operator_part(sign: char) -> bool;
    }
    forward_to_postgres! {
        supports_unicode_string_literal supports_filter_during_aggregation supports_group_by_expr allow_extract_custom
        allow_extract_single_quotes supports_create_index_with_clause supports_explain_with_utility_options
        supports_listen_notify supports_factorial_operator supports_bitwise_shift_operators supports_comment_on
        supports_load_extension supports_named_fn_args_with_colon_operator supports_named_fn_args_with_expr_name
        supports_empty_projections supports_nested_comments supports_string_escape_constant
        supports_numeric_literal_underscores supports_array_typedef_with_brackets supports_geometric_types
        supports_set_names supports_alter_column_type_using supports_notnull_operator supports_interval_options
        supports_insert_table_alias supports_create_table_like_parenthesized supports_select_wildcard_with_alias
        supports_comma_separated_trim supports_xml_expressions supports_comment_optimizer_hint
    }
}
