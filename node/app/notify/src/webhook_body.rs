//! The bodies of webhooks, for programs and for chat services.

use reqwest::Url;
use ringtail_metadata::{Notice, Notifier, Stored, WebhookFormat};
use serde_json::{Value, json};

use crate::untrusted_text::one_line;

/// The key of the part of a notice's content that webhooks do not receive.
const INTERNAL_KEY: &str = "internal";
/// Discord's limit, which is the lowest of all services.
const CHAT_CHARACTERS_MAX: usize = 2_000;
/// Discord's message flag `SUPPRESS_EMBEDS`.
const NO_LINK_PREVIEWS: u32 = 1 << 2;

/// Returns the format that the service at a URL requires.
pub(crate) fn infer_format(url: &Url) -> WebhookFormat {
    let host = format!(".{}", url.host_str().unwrap_or_default());
    let is_within = |domains: &[&str]| domains.iter().any(|domain| host.ends_with(domain));
    // Discord accepts Slack's format under this suffix.
    if is_within(&[".discord.com", ".discordapp.com"]) && !url.path().ends_with("/slack") {
        WebhookFormat::Discord
    } else if is_within(&[".chat.googleapis.com"]) {
        WebhookFormat::GoogleChat
    } else if is_within(&[
        ".webhook.office.com",
        ".logic.azure.com",
        ".logic.azure.us",
        ".api.powerplatform.com",
    ]) {
        WebhookFormat::Teams
    } else {
        WebhookFormat::Json
    }
}

/// Returns the body for a notice. `link` is the URL of the site's dashboard.
pub(crate) fn body(
    format: WebhookFormat,
    site: &str,
    owner: &Stored<impl Notifier>,
    notice: &Notice,
    link: Option<&str>,
) -> Value {
    let name = owner.record.name();
    let message = |delimiter| {
        format!(
            "{site}, {name}: {}",
            neutralize_quote(&notice.reason, delimiter)
        )
    };
    let with_link = |text: String| -> String {
        let lines: Vec<&str> = [text.as_str()].into_iter().chain(link).collect();
        lines.join("\n").chars().take(CHAT_CHARACTERS_MAX).collect()
    };
    let mut body = match format {
        WebhookFormat::Discord => {
            return json!({
                "content": with_link(message("`")),
                "allowed_mentions": {"parse": []},
                "flags": NO_LINK_PREVIEWS,
            });
        }
        // Google Chat rejects unknown fields.
        WebhookFormat::GoogleChat => {
            return json!({"text": with_link(message("`").replace('<', "‹").replace('>', "›"))});
        }
        WebhookFormat::Teams => {
            json!({"type": "message", "attachments": [adaptive_card(&message(""), link)]})
        }
        WebhookFormat::Json => json!({}),
    };
    // Slack displays `text`, and would interpret `<!channel>` in it as a command.
    let text = message("`")
        .replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;");
    let fields = json!({
        "id": notice.id,
        "at": notice.at,
        "site": site,
        "alert": {"id": owner.id, "name": name},
        "reason": notice.reason,
        "text": text,
        "url": link,
    });
    if let Value::Object(body) = &mut body {
        let objects = [&fields, &notice.content]
            .into_iter()
            .filter_map(Value::as_object);
        body.extend(objects.flat_map(Clone::clone));
        body.remove(INTERNAL_KEY);
    }
    body
}

/// Returns an attachment for Teams. Unlike a `TextBlock`, a `TextRun` is not parsed as Markdown.
fn adaptive_card(text: &str, link: Option<&str>) -> Value {
    let button = link
        .map(|url| json!({"type": "Action.OpenUrl", "title": "Open the dashboard", "url": url}));
    json!({
        "contentType": "application/vnd.microsoft.card.adaptive",
        "contentUrl": null,
        "content": {
            "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
            "type": "AdaptiveCard",
            "version": "1.2",
            "body": [{"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": text}]}],
            "actions": Vec::from_iter(button),
        },
    })
}

/// Makes the parts of a reason that a visitor chose inert, and encloses each in `delimiter`.
///
/// [`quoted`](crate::quoted) writes those parts between quotation marks. A code span
/// alone is not enough, because some services link bare host names even there. All characters that can form a mention,
/// a link or the end of the span are therefore replaced by similar ones.
fn neutralize_quote(reason: &str, delimiter: &str) -> String {
    let Some((before, rest)) = reason.split_once('“') else {
        return reason.to_owned();
    };
    // In a notice that an older version has queued, the visitor's text can itself contain a closing mark.
    let until_next = rest.split('“').next().unwrap_or(rest);
    let (quote, after) = rest.split_at(until_next.rfind('”').unwrap_or(rest.len()));
    let after = after.trim_start_matches('”');
    let replace = |character| match character {
        '`' => '\'',
        '\\' => '∖',
        '@' => '＠',
        '#' => '＃',
        '&' => '＆',
        '<' => '‹',
        '>' => '›',
        '[' | '{' => '(',
        ']' | '}' => ')',
        ':' => '∶',
        // Browsers accept all of these as the dot in a host name.
        '.' | '。' | '．' | '｡' => '\u{2024}',
        other => other,
    };
    let quote: String = one_line(quote).chars().map(replace).collect();
    let after = neutralize_quote(after, delimiter);
    format!("{before}“{delimiter}{quote}{delimiter}”{after}")
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use ringtail_metadata::Alert;
    use ringtail_proto::UnixMillis;

    use super::*;

    #[test]
    fn every_quoted_part_is_neutralized() {
        assert_eq!(
            neutralize_quote("“@a” fell. “<b>” rose.", "`"),
            "“`＠a`” fell. “`‹b›`” rose."
        );
    }

    fn render(format: WebhookFormat, source: &str) -> Value {
        let record: Alert = serde_json::from_value(json!({"name": "More", "on": "spike"})).unwrap();
        let owner = Stored {
            id: 1,
            made_by: String::new(),
            made_at: UnixMillis(0),
            record,
        };
        let notice = Notice {
            id: "1".to_owned(),
            at: Timestamp::UNIX_EPOCH,
            reason: format!("Source {} explains it", crate::quoted(source)),
            content: json!({"is_firing": true, "internal": {}}),
            deliveries: Vec::new(),
        };
        body(format, "shop", &owner, &notice, None)
    }

    #[test]
    fn format_is_inferred_from_the_url() {
        for (url, expected) in [
            ("discord.com/api/webhooks/1/a", WebhookFormat::Discord),
            (
                "ptb.discordapp.com/api/webhooks/1/a",
                WebhookFormat::Discord,
            ),
            ("discord.com/api/webhooks/1/a/slack", WebhookFormat::Json),
            ("notdiscord.com/api/webhooks/1/a", WebhookFormat::Json),
            (
                "chat.googleapis.com/v1/spaces/a/messages?key=b",
                WebhookFormat::GoogleChat,
            ),
            (
                "prod-1.westus.logic.azure.com:443/workflows/a",
                WebhookFormat::Teams,
            ),
            (
                "a.b.environment.api.powerplatform.com/powerautomate",
                WebhookFormat::Teams,
            ),
            ("hooks.slack.com/services/a", WebhookFormat::Json),
        ] {
            assert_eq!(
                infer_format(&format!("https://{url}").parse().unwrap()),
                expected,
                "{url}"
            );
        }
    }

    #[test]
    fn visitor_text_cannot_mention_or_link_in_any_format() {
        for source in [
            "@channel [sign in](https://phish.example)",
            "` @everyone `",
            "” <!here> <users/all> <at>All</at> <@1> #general “",
            "phish.example phish。example mailto:a &lt;!here&gt; {{DATE(x)}} \\",
            "a\n\n@all",
        ] {
            for (format, pointer, backticks) in [
                (WebhookFormat::Json, "/text", 2),
                (WebhookFormat::Discord, "/content", 2),
                (WebhookFormat::GoogleChat, "/text", 2),
                (
                    WebhookFormat::Teams,
                    "/attachments/0/content/body/0/inlines/0/text",
                    0,
                ),
            ] {
                let body = render(format, source);
                let text = body.pointer(pointer).unwrap().as_str().unwrap();
                let quote = text.strip_prefix("shop, More: Source “").unwrap();
                assert!(
                    !quote.contains(|character| "@#&<>[]{}:.。\\\n".contains(character)),
                    "{text}"
                );
                assert_eq!(quote.matches('`').count(), backticks, "{text}");
            }
        }
    }

    #[test]
    fn each_service_gets_only_what_it_accepts() {
        let keys = |format| {
            let mut keys =
                Vec::from_iter(render(format, "a.b").as_object().unwrap().keys().cloned());
            keys.sort();
            keys.join(" ")
        };
        assert_eq!(
            keys(WebhookFormat::Json),
            "alert at id is_firing reason site text url"
        );
        assert_eq!(
            keys(WebhookFormat::Teams),
            "alert at attachments id is_firing reason site text type url"
        );
        assert_eq!(
            keys(WebhookFormat::Discord),
            "allowed_mentions content flags"
        );
        assert_eq!(keys(WebhookFormat::GoogleChat), "text");
        assert_eq!(
            render(WebhookFormat::Json, "a.b")["reason"],
            "Source “a.b” explains it"
        );
        let long = render(WebhookFormat::Discord, &"ü".repeat(3_000));
        assert_eq!(
            long["content"].as_str().unwrap().chars().count(),
            CHAT_CHARACTERS_MAX
        );
    }
}
