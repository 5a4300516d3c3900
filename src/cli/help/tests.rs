//! Tests of the help and of usage errors, in English and Vietnamese.

use dancu_ui::language::{Language, within};

use super::*;

/// Returns the help or error output for a command line, without colors.
pub fn output(words: &str) -> String {
    let words: Vec<_> = words.split(' ').map(OsString::from).collect();
    let text = rendered(crate::parse(&words).expect_err("it is no complete command"));
    anstream::adapter::strip_str(&text).to_string()
}

/// Like [`output`], in Vietnamese.
fn answer(words: &str) -> String {
    within(Language::Vi, || output(words))
}

#[test]
fn connection_options_are_described_only_in_their_topic() {
    for language in [Language::En, Language::Vi] {
        let help = |words: &str| within(language, || output(words));
        let topic = help("dancu help connection");
        assert_eq!(topic, help("dancu connection"));
        assert!(topic.contains("--endpoints <") && topic.contains("--auditor-tls <"), "{topic}");
        for words in ["dancu cluster add --help", "dancu person get -h", "dancu event birth --help"] {
            let help = help(words).split_whitespace().collect::<Vec<_>>().join(" ");
            let named = ["--endpoints, --timeout,", "--auditor-tls", "dancu help connection"];
            assert!(named.iter().all(|text| help.contains(text)), "{help}");
            assert!(!help.contains("--endpoints <") && !help.contains("DANCU_BASIS"), "{help}");
        }
    }
    assert!(!output("dancu node --help").contains("dancu help connection"));
}

#[test]
fn help_of_clerk_commands_is_translated() {
    /// The description of a command and the help of each argument, each with the name of its owner.
    fn texts(command: &Command) -> Vec<(String, String)> {
        let name = command.get_name();
        let text = |text: Option<&StyledStr>| text.map(ToString::to_string).unwrap_or_default();
        let help = |arg: &Arg| (format!("{name} {}", arg.get_id()), text(arg.get_help()));
        let own = command.get_arguments().map(help).chain([(name.to_owned(), text(command.get_about()))]);
        own.chain(command.get_subcommands().flat_map(texts)).collect()
    }
    let commands = [Language::En, Language::Vi].map(|language| within(language, crate::command));
    let (_, register) = groups().into_iter().find(|(_, names)| names.contains(&"person")).unwrap();
    for name in register.iter().chain(&["verify", "link"]) {
        let [english, vietnamese] =
            commands.each_ref().map(|command| texts(command.find_subcommand(name).expect("it is a command")));
        let missing: Vec<_> = english.iter().filter(|text| vietnamese.contains(text)).collect();
        assert!(missing.is_empty(), "{name}: {missing:#?}");
    }
}

#[test]
fn usage_errors_are_translated() {
    let english = ["rror", "sage", "ption", "ound", "xist", "alue", "equired", "try", "laims", "alse", "env"];
    for words in [
        "dancu person",
        "dancu person got --uid 1",
        "dancu person get",
        "dancu person get --uid 1 --uid 2",
        "dancu person get --uid 1 --old-id 123456789",
        "dancu person get --uidd 1",
        "dancu event marriage --uidd",
        "dancu person get --uid",
        "dancu event marriage 001190000001 --on 2026-13-01",
        "dancu event move --id uid=1 --to 00070@v34 --kind forever",
        "dancu event move --help",
        "dancu verify -h",
    ] {
        let text = answer(words);
        let found: Vec<_> = english.into_iter().filter(|word| text.contains(word)).collect();
        assert!(found.is_empty(), "{found:?} in: {text}");
    }
    let refused = answer("dancu event marriage uid=1 uid=2 --on 2026-13-01");
    assert!(refused.contains("tháng phải từ 1 đến 12"), "{refused}");
}

#[test]
fn translated_help_has_no_english_from_clap() {
    fn all(command: &Command, words: &str) -> Vec<String> {
        let words = format!("{words}{} ", command.get_name());
        let below = command.get_subcommands().flat_map(|command| all(command, &words));
        below.chain(["-h", "--help"].map(|flag| format!("{words}{flag}"))).collect()
    }
    let command = within(Language::Vi, || {
        translated(connection::folded(crate::person_argument::added(crate::command())))
    });
    for words in all(&crate::command(), "") {
        let help = command.clone().try_get_matches_from(words.split(' ')).expect_err("it asks for help");
        let help = within(Language::Vi, || in_words(help));
        let english =
            ["Usage", "OPTIONS", "Options:", "Arguments:", "Commands:", "Print help", "Print this", "[env"];
        assert!(
            help.contains("Cách dùng:") && !english.iter().any(|word| help.contains(word)),
            "{words}: {help}"
        );
    }
}

#[test]
fn translated_help_keeps_its_order_and_notes() {
    for words in ["dancu person merge --help", "dancu help person merge"] {
        let help = answer(words).split_whitespace().collect::<Vec<_>>().join(" ");
        let parts = ["Đối số:", "được giữ", "Hồ sơ trùng", "Tùy chọn:", "--json", "Ví dụ:", "Kết nối"];
        let places = parts.map(|part| help.find(part));
        assert!(places[0].is_some() && places.is_sorted(), "{places:?} in: {help}");
    }
    let help = answer("dancu help connection").split_whitespace().collect::<Vec<_>>().join(" ");
    let places =
        ["Kết nối:", "[biến: DANCU_ENDPOINTS=", "[mặc định: 127.0.0.1:7001]"].map(|part| help.find(part));
    assert!(places[0].is_some() && places.is_sorted(), "{places:?} in: {help}");
    let help = answer("dancu verify -h");
    assert!(help.find("Xem trợ giúp").is_some_and(|at| help[at..].contains("ít nhất một:")), "{help}");
    assert!(answer("dancu --version").starts_with("dancu 0."));
}

#[test]
fn mapping_example_is_translated() {
    let vietnamese = answer("dancu import --help");
    assert!(vietnamese.contains("\"Ngày sinh\" = ") && !vietnamese.contains("\"Born\""), "{vietnamese}");
    let english = output("dancu import --help");
    assert!(english.contains("\"Born\" = ") && !english.contains("Ngày sinh"), "{english}");
}

#[test]
fn user_input_is_not_translated() {
    for (words, quoted) in [
        ("dancu tip:", "'tip:'"),
        ("dancu person get --tip:", "'--tip:'"),
        ("dancu event marriage --tip:", "'-- --tip:'"),
        ("dancu event move --kind tip:", "'tip:'"),
    ] {
        let text = answer(words);
        assert!(text.contains(quoted), "{words}: {text}");
    }
}

#[test]
fn lab_commands_are_listed_apart_from_those_for_production() {
    let help = crate::documented().render_help().to_string();
    let group = help.split("\n\n").find(|group| group.contains("not for production")).unwrap();
    let names: Vec<&str> = group
        .lines()
        .skip(1)
        .filter_map(|line| line.strip_prefix("  ")?.split(' ').next())
        .filter(|name| !name.is_empty())
        .collect();
    assert_eq!(names, ["dev", "demo", "generate", "bench"], "{help}");
}

#[test]
fn every_command_is_in_one_group() {
    let command = Command::new("x")
        .subcommands(["node", "verify", "other"].map(|name| Command::new(name).about("does it")));
    let help = grouped(command).render_help().to_string();
    for name in ["node", "verify", "other"] {
        assert_eq!(help.matches(&format!("\n  {name} ")).count(), 1, "{help}");
    }
    assert!(!help.contains("Whole populations"), "a group without commands is left out: {help}");
}

#[test]
fn aliases_are_listed_and_run_their_command() {
    for (name, line) in [
        ("uin", "personal-id check 001190987654"),
        ("attributes", "fields 001190987654 --fields birth_name"),
        ("check", "check-list people.xlsx --output checked.xlsx"),
        ("link", "verify-link 271450001 001190987654"),
    ] {
        let words: Vec<_> = ["dancu"].into_iter().chain(line.split(' ')).map(OsString::from).collect();
        assert_eq!(crate::parse(&words).unwrap().subcommand_name(), Some(name));
        let label = format!("\n  {name}, {} ", words[1].display());
        assert!(
            output("dancu --help").contains(&label) && answer("dancu --help").contains(&label),
            "{label}"
        );
    }
}
