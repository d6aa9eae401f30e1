//! A parser that gives up in time.
//!
//! `sqlparser` tries one reading after the other, anew at each depth: forty calls within each other would take it days. It
//! cannot be interrupted, but it keeps asking its dialect, and ours watches the clock.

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

/// Of the processor: the threads of SQL may have to wait for it.
const TIME_MAX: Duration = Duration::from_secs(2);
/// The clock is a system call.
const QUESTIONS_BETWEEN_LOOKS: u32 = 256;

/// What takes too long is [`ParserError::RecursionLimitExceeded`].
pub(super) fn parse(sql: &str) -> Result<Vec<Statement>, ParserError> {
    let dialect = Watched {
        begun: ThreadTime::now(),
        questions: Cell::new(0),
    };
    match catch_unwind(AssertUnwindSafe(|| Parser::parse_sql(&dialect, sql))) {
        Ok(parsed) => parsed,
        Err(reason) if reason.is::<TooLong>() => Err(ParserError::RecursionLimitExceeded),
        Err(panic) => resume_unwind(panic),
    }
}

/// Unwinds the parser: after an error it would only try the next reading.
struct TooLong;

/// The dialect of Postgres.
#[derive(Debug)]
struct Watched {
    begun: ThreadTime,
    questions: Cell<u32>,
}

impl Watched {
    fn ask(&self) -> PostgreSqlDialect {
        let questions = self.questions.get().wrapping_add(1);
        self.questions.set(questions);
        if questions.is_multiple_of(QUESTIONS_BETWEEN_LOOKS) && self.begun.elapsed() > TIME_MAX {
            resume_unwind(Box::new(TooLong));
        }
        PostgreSqlDialect {}
    }
}

/// Hands these methods on.
macro_rules! ask {
    ($($name:ident($($argument:ident: $kind:ty)?) -> $answer:ty;)*) => {
        $(fn $name(&self $(, $argument: $kind)?) -> $answer {
            self.ask().$name($($argument)?)
        })*
    };
    ($($flag:ident)*) => {
        ask! { $($flag() -> bool;)* }
    };
}

/// Has all that `PostgreSqlDialect` says otherwise than the trait: compare them when `sqlparser` is upgraded.
impl Dialect for Watched {
    ask! {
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
    ask! {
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
