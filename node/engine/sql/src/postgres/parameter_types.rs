//! Infers the types of parameters from their casts and positions, where the planner cannot.

use pgwire::api::Type;

use crate::statement::{parameters::placeholders, tokens::Tokens};

/// Sets the missing types that the text around a placeholder determines.
pub(super) fn infer(tokens: &Tokens<'_>, types: &mut [Option<Type>]) {
    for_each_use(tokens, |number, before, after| {
        let found = match (before, after) {
            (_, ["::", name @ ..]) | ([.., "cast", "("], ["as", name @ ..]) => named_type(name),
            ([.., "limit" | "offset"] | [.., "fetch", "first" | "next"], _) => Some(Type::INT8),
            (_, ["*", "interval", ..]) | ([.., "interval", _, "*"], _) => Some(Type::FLOAT8),
            _ => None,
        };
        if let Some(kind @ None) = types.get_mut(number) {
            *kind = found;
        }
    });
}

/// Returns the indexes of the parameters that are the argument of `ANY` or `ALL`.
pub(super) fn lists(tokens: &Tokens<'_>) -> Vec<usize> {
    let mut numbers = Vec::new();
    for_each_use(tokens, |number, before, after| {
        if matches!((before, after), ([.., "any" | "all", "("], [")", ..])) {
            numbers.push(number);
        }
    });
    numbers
}

/// Returns the statement without the casts of `numeric` parameters to `numeric`, which would keep only ten decimals.
pub(super) fn without_numeric_casts(tokens: &Tokens<'_>, types: &[Option<Type>]) -> String {
    let mut casts = Vec::new();
    for_each_use(tokens, |number, before, after| {
        let token = before.len();
        let cast = match (before, after) {
            (_, ["::", _, "(" | "[", ..]) => return,
            (_, ["::", "numeric" | "decimal", ..]) => token..token + 3,
            ([.., "cast", "("], ["as", "numeric" | "decimal", ")", ..]) => token - 2..token + 4,
            _ => return,
        };
        if let (Some(Some(Type::NUMERIC)), Some((placeholder, _))) =
            (types.get(number), tokens.list.get(token))
        {
            casts.push((cast, format!(" {placeholder} ")));
        }
    });
    tokens.replaced(casts.into_iter())
}

/// Calls `each` with the parameter index of every placeholder, and the words before and after it.
fn for_each_use(tokens: &Tokens<'_>, mut each: impl FnMut(usize, &[&str], &[&str])) {
    let words = tokens.words();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    for (token, number) in placeholders(tokens) {
        let (before, after) = (words.get(..token), words.get(token + 1..));
        each(
            number,
            before.unwrap_or_default(),
            after.unwrap_or_default(),
        );
    }
}

/// Returns the type whose name starts at the first word.
pub(super) fn named_type(words: &[&str]) -> Option<Type> {
    // A modifier such as `(10, 2)` does not change the type.
    let words = match words {
        [name, "(", _, ")", rest @ ..] | [name, "(", _, ",", _, ")", rest @ ..] => {
            [&[*name], rest.get(..5).unwrap_or(rest)].concat()
        }
        _ => words.get(..6).unwrap_or(words).to_vec(),
    };
    let (kind, rest) = match words.as_slice() {
        ["timestamp", "with", "time", "zone", rest @ ..] | ["timestamptz", rest @ ..] => {
            (Type::TIMESTAMPTZ, rest)
        }
        ["timestamp", rest @ ..] => (Type::TIMESTAMP, rest),
        ["double", "precision", rest @ ..] | ["float8" | "float", rest @ ..] => {
            (Type::FLOAT8, rest)
        }
        ["float4" | "real", rest @ ..] => (Type::FLOAT4, rest),
        ["int2" | "smallint", rest @ ..] => (Type::INT2, rest),
        ["int" | "int4" | "integer", rest @ ..] => (Type::INT4, rest),
        ["int8" | "bigint", rest @ ..] => (Type::INT8, rest),
        ["numeric" | "decimal", rest @ ..] => (Type::NUMERIC, rest),
        ["bool" | "boolean", rest @ ..] => (Type::BOOL, rest),
        ["character", "varying", rest @ ..] | ["text" | "varchar", rest @ ..] => (Type::TEXT, rest),
        ["date", rest @ ..] => (Type::DATE, rest),
        ["interval", rest @ ..] => (Type::INTERVAL, rest),
        _ => return None,
    };
    Some(if rest.starts_with(&["[", "]"]) {
        array_of(&kind)
    } else {
        kind
    })
}

/// Returns true for an array type, whose name in Postgres starts with an underscore.
pub(super) fn is_array(kind: &Type) -> bool {
    kind.name().starts_with('_')
}

/// Returns the type of an array of `element`. Arrays of other types are sent as text.
pub(super) fn array_of(element: &Type) -> Type {
    match *element {
        Type::BOOL => Type::BOOL_ARRAY,
        Type::INT2 => Type::INT2_ARRAY,
        Type::INT4 => Type::INT4_ARRAY,
        Type::INT8 => Type::INT8_ARRAY,
        Type::FLOAT4 => Type::FLOAT4_ARRAY,
        Type::FLOAT8 => Type::FLOAT8_ARRAY,
        Type::NUMERIC => Type::NUMERIC_ARRAY,
        _ => Type::TEXT_ARRAY,
    }
}
