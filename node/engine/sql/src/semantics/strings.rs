//! String functions and regular expressions that DataFusion defines differently.

use std::{mem::take, sync::Arc};

use datafusion::{
    arrow::{
        array::{ArrayRef, AsArray as _, Int64Array, StringArray},
        datatypes::{DataType, Int64Type},
    },
    common::{Result as EngineResult, ScalarValue},
    logical_expr::{Expr, Operator, cast, lit},
};

use super::{
    function::{Function, convert, map, strings},
    scope::Scope,
};
use crate::limits::growth::first_argument;

/// Creates a function from a string to a string of the same Arrow type.
const fn of_text(name: &'static str, body: fn(&[ArrayRef]) -> EngineResult<ArrayRef>) -> Function {
    let returns = text_type;
    Function {
        name,
        returns,
        body,
    }
}

const UPPER: Function = of_text("text_upper", |it| {
    apply(it, |text| text.chars().map(upper).collect())
});
const LOWER: Function = of_text("text_lower", |it| {
    apply(it, |text| text.chars().map(lower).collect())
});
const INITCAP: Function = of_text("text_initcap", |it| apply(it, capitalize));
const BOOLEAN_LETTER: Function = of_text("boolean_letter", |it| {
    apply(it, |text| text.chars().take(1).collect())
});
const PATTERN: Function = of_text("regex_pattern", |it| apply(it, translate_pattern));
const REPLACEMENT: Function = of_text("regex_replacement", |it| apply(it, translate_replacement));

/// Replaces a negative length with zero.
const PADDED_LENGTH: Function = Function {
    name: "padded_length",
    returns: |_| DataType::Int64,
    body: |arguments| {
        let lengths = convert(first_argument(arguments)?, &DataType::Int64)?;
        let lengths: Int64Array = lengths.as_primitive::<Int64Type>().unary(|it| it.max(0));
        Ok(Arc::new(lengths))
    },
};

pub(super) const FUNCTIONS: [Function; 7] = [
    UPPER,
    LOWER,
    INITCAP,
    BOOLEAN_LETTER,
    PATTERN,
    REPLACEMENT,
    PADDED_LENGTH,
];

/// Rewrites calls of string functions and matches of regular expressions. Returns true if the expression changed.
pub(super) fn rewrite(expression: &mut Expr, scope: &Scope<'_>) -> bool {
    use Operator::{RegexIMatch, RegexMatch, RegexNotIMatch, RegexNotMatch};
    let call = match expression {
        Expr::BinaryExpr(it)
            if matches!(
                it.op,
                RegexMatch | RegexIMatch | RegexNotMatch | RegexNotIMatch
            ) =>
        {
            PATTERN.wrap(&mut it.right);
            return true;
        }
        Expr::ScalarFunction(call) => call,
        _ => return false,
    };
    match (call.func.name(), call.args.as_mut_slice()) {
        ("upper", [text]) => *expression = UPPER.call(vec![take(text)]),
        ("lower", [text]) => *expression = LOWER.call(vec![take(text)]),
        ("initcap", [text]) => *expression = INITCAP.call(vec![take(text)]),
        ("lpad" | "rpad", [_, length, ..]) => PADDED_LENGTH.wrap(length),
        ("regexp_replace", [_, pattern, replacement, ..]) => {
            PATTERN.wrap(pattern);
            REPLACEMENT.wrap(replacement);
        }
        ("regexp_match" | "regexp_like" | "regexp_count" | "regexp_instr", [_, pattern, ..]) => {
            PATTERN.wrap(pattern)
        }
        ("concat" | "concat_ws", parts) => {
            for part in parts {
                match scope.data_type(part) {
                    DataType::Boolean => BOOLEAN_LETTER.wrap(part),
                    DataType::Null => *part = lit(ScalarValue::Utf8(None)),
                    data_type if data_type.is_temporal() => {
                        *part = cast(take(part), DataType::Utf8)
                    }
                    _ => {}
                }
            }
        }
        _ => return false,
    }
    true
}

fn text_type(data_type: &DataType) -> DataType {
    if data_type.is_string() {
        data_type.clone()
    } else {
        DataType::Utf8
    }
}

fn apply(arguments: &[ArrayRef], function: fn(&str) -> String) -> EngineResult<ArrayRef> {
    let values = first_argument(arguments)?;
    let results: StringArray = map(&strings(values)?, |text| Ok(function(text)))?;
    convert(&results, &text_type(values.data_type()))
}

/// Postgres maps each character to one character, so `ß` has no capital form.
fn upper(letter: char) -> char {
    let mut mapped = letter.to_uppercase();
    mapped
        .next()
        .filter(|_| mapped.len() == 0)
        .unwrap_or(letter)
}

fn lower(letter: char) -> char {
    letter.to_lowercase().next().unwrap_or(letter)
}

fn capitalize(text: &str) -> String {
    let mut is_in_word = false;
    let letters = text.chars().map(|letter| {
        let mapped = if is_in_word {
            lower(letter)
        } else {
            upper(letter)
        };
        is_in_word = letter.is_alphanumeric();
        mapped
    });
    letters.collect()
}

/// Translates the escapes that have another meaning in the `regex` crate, and lets `.` match a line break.
fn translate_pattern(pattern: &str) -> String {
    let (mut characters, mut translated) = (pattern.chars(), String::new());
    let (mut has_dot, mut is_in_brackets) = (false, false);
    while let Some(character) = characters.next() {
        has_dot |= character == '.';
        if character == '['
            && is_in_brackets
            && let Some((class, rest)) = unicode_class(characters.as_str())
        {
            translated += class;
            characters = rest.chars();
            continue;
        }
        is_in_brackets = character == '[' || (is_in_brackets && character != ']');
        if character != '\\' {
            translated.push(character);
            continue;
        }
        match characters.next() {
            Some('y') => translated += r"\b",
            Some('Y') => translated += r"\B",
            Some('m') => translated += r"\b{start}",
            Some('M') => translated += r"\b{end}",
            Some('b') => translated += r"\x08",
            Some('B') => translated += r"\\",
            Some('Z') => translated += r"\z",
            Some(literal @ ('<' | '>')) => translated.push(literal),
            other => translated.extend(['\\'].into_iter().chain(other)),
        }
    }
    if has_dot {
        format!("(?s){translated}")
    } else {
        translated
    }
}

/// Translates a class such as `:alpha:]` at the start of `text`, which the `regex` crate would restrict to ASCII. Also
/// returns the text after it.
fn unicode_class(text: &str) -> Option<(&'static str, &str)> {
    const CLASSES: [(&str, &str); 13] = [
        (":alpha:]", r"\p{Alphabetic}"),
        (":alnum:]", r"\p{Alphabetic}\d"),
        (":word:]", r"\w"),
        (":upper:]", r"\p{Uppercase}"),
        (":lower:]", r"\p{Lowercase}"),
        (":space:]", r"\s"),
        (":cntrl:]", r"\p{Cc}"),
        (":print:]", r"\P{Cc}"),
        (":graph:]", r"[^\p{Cc}\s]"),
        (":punct:]", r"[^\p{Alphabetic}\d\p{Cc}\s]"),
        (":blank:]", "[:blank:]"),
        (":digit:]", "[:digit:]"),
        (":xdigit:]", "[:xdigit:]"),
    ];
    CLASSES
        .iter()
        .find_map(|(name, class)| Some((*class, text.strip_prefix(name)?)))
}

/// Translates `\1`, `\&` and `\\` to the syntax of the `regex` crate, in which `$` is special instead.
fn translate_replacement(replacement: &str) -> String {
    let (mut characters, mut translated) = (replacement.chars().peekable(), String::new());
    while let Some(character) = characters.next() {
        let is_escape = |next: &char| character == '\\' && matches!(next, '1'..='9' | '&' | '\\');
        match (character, characters.next_if(is_escape)) {
            ('$', _) => translated += "$$",
            // The empty group keeps DataFusion from reading a following digit as a reference.
            ('\\', None | Some('\\')) => translated += r"\${none}",
            (_, Some('&')) => translated += "${0}",
            (_, Some(group)) => translated.extend(['$', '{', group, '}']),
            (_, None) => translated.push(character),
        }
    }
    translated
}
