//! Shared markup: a frame for SVG, a template for HTML pages, and escaping for both.

use serde_json::Value;

/// Builds a complete SVG document from its size, class, style sheet and body. Lines may end in the
/// marker `tip`, an arrowhead of the class `tip`.
pub fn svg((width, height): (usize, usize), class: &str, style: &str, body: &str) -> String {
    format!(
        "<svg xmlns='http://www.w3.org/2000/svg' class='{class}' width='{width}' \
         height='{height}' viewBox='0 0 {width} {height}' role='img'><style>{style}</style><defs>\
         <marker id='tip' markerWidth='7' markerHeight='6' refX='6' refY='3' orient='auto'>\
         <path class='tip' d='M0 0L7 3L0 6z'/></marker></defs>\
         <rect width='100%' height='100%' fill='var(--paper)'/>{body}</svg>"
    )
}

/// Escapes a text for XML, which can't represent U+FFFE and U+FFFF.
pub fn escaped_for_xml(text: &str) -> String {
    escaped(&text.replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}"))
}

/// Style sheets and scripts that are copied into a page. They are part of the program, and are not
/// escaped.
#[derive(Clone, Copy, Debug)]
pub struct Assets<'a> {
    /// The style sheets, in order.
    pub styles: &'a [&'a str],
    /// The scripts, in order. They share one scope.
    pub scripts: &'a [&'a str],
}

/// The colours, fonts and controls that all pages share.
const THEME: &str = include_str!("theme.css");

/// Fills the template of a self-contained HTML page. Each `{name}` is replaced by its text, and
/// `{data}`, which must be inside a script element, is replaced by the data.
pub fn page(template: &str, texts: &[(&str, &str)], data: &Value) -> String {
    page_with_assets(template, &[], texts, data)
}

/// Fills a template like [`page`]. It also replaces `{style}` by the shared theme and the style
/// sheets, and `{script}` by the scripts.
pub fn page_with_assets(
    template: &str,
    assets: &[Assets<'_>],
    texts: &[(&str, &str)],
    data: &Value,
) -> String {
    let filling = |name: &str| match (texts.iter().find(|(known, _)| *known == name), name) {
        (Some((_, text)), _) => Some(escaped(text)),
        // The data must not contain the end tag of the script element.
        (None, "data") => Some(data.to_string().replace('<', "\\u003c")),
        (None, "style") => {
            let styles = assets.iter().flat_map(|assets| assets.styles);
            Some([THEME].iter().chain(styles).copied().collect())
        }
        (None, "script") => Some(assets.iter().flat_map(|it| it.scripts).copied().collect()),
        (None, _) => None,
    };
    let mut parts = template.split('{');
    let mut page = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let filled = part.split_once('}').and_then(|(name, rest)| Some((filling(name)?, rest)));
        match filled {
            Some((text, rest)) => page.extend([text.as_str(), rest]),
            None => page.extend(["{", part]),
        }
    }
    page
}

/// Truncates a text that is longer than `longest`.
pub fn shortened(text: &str, longest: usize) -> String {
    match text.char_indices().nth(longest) {
        Some(_) => text.chars().take(longest - 1).chain(['…']).collect(),
        None => text.to_owned(),
    }
}

/// Escapes a text for XML, SVG and HTML. Control characters other than line feeds become spaces.
pub fn escaped(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => safe.push_str("&amp;"),
            '<' => safe.push_str("&lt;"),
            '>' => safe.push_str("&gt;"),
            '"' => safe.push_str("&quot;"),
            '\'' => safe.push_str("&#39;"),
            c if c.is_control() && c != '\n' => safe.push(' '),
            c => safe.push(c),
        }
    }
    safe
}
