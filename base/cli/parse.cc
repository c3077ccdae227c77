#include "base/cli/parse.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

#include "base/cli/help.h"
#include "base/cli/numbers.h"
#include "base/cli/password.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/text.h"

namespace strata::line {
namespace {

using Names = std::vector<std::string>;
// A command or flag that users know from other tools, and its possible name in
// this program. An error suggests that name.
using Synonym = std::pair<std::string_view, std::string_view>;

constexpr Synonym kCommandSynonyms[] = {
    {"set", "put"},       {"delete", "del"},     {"remove", "del"},
    {"rm", "del"},        {"rm", "remove"},      {"delete", "remove"},
    {"ls", "list"},       {"log", "history"},    {"restore", "undo"},
    {"rollback", "undo"}, {"rollback", "revert"}};
constexpr Synonym kFlagSynonyms[] = {
    {"from", "since"},       {"after", "since"},
    {"to", "until"},         {"before", "until"},
    {"at", "until"},         {"at", "to"},
    {"since", "to"},         {"from", "to"},
    {"until", "to"},         {"to", "at"},
    {"until", "at"},         {"time", "at"},
    {"to-revision", "to"},   {"to-time", "to"},
    {"by", "made-by"},       {"author", "made-by-user"},
    {"user", "made-by-user"}};

Names SynonymsOf(std::string_view word, std::span<const Synonym> synonyms,
                 const Names& names) {
  Names found;
  for (const auto& [typed, meant] : synonyms) {
    if (typed == word && std::ranges::count(names, meant) > 0)
      found.emplace_back(meant);
  }
  return found;
}

// As in cobra: the `names` that begin with `word`, or else the nearest one.
Names SimilarNames(const std::string& word, const Names& names) {
  Names found;
  for (const std::string& name : names) {
    if (name.starts_with(word)) found.push_back(name);
  }
  const std::string nearest = text::Nearest(word, names);
  if (found.empty() && !nearest.empty()) found.push_back(nearest);
  return found;
}

// "keep set --age", for each subcommand of `group` that has that flag.
Names CommandsWithFlag(const Command& group, const std::string& name) {
  Names found;
  for (const auto& command : group.commands()) {
    const Flag* const flag = command->flags.Find(name);
    if (flag != nullptr && !flag->hidden)
      found.push_back(Format("{} --{}", command->path(), name));
  }
  return found;
}

// Returns the "Did you mean this?" text of cobra, etcdctl's command-line
// library, or "" if `meant` is empty.
std::string Suggestions(const Names& meant, const std::string& dashes = "") {
  std::string lines;
  for (const std::string& name : meant) lines += "\t" + dashes + name + "\n";
  return lines.empty() ? "" : Format("\n\nDid you mean this?\n{}", lines);
}

// Translates a value from `dialect` to pflag's notation.
std::string Respelled(Dialect dialect, const Flag& flag,
                      const std::string& value) {
  if (dialect == Dialect::kCobra || flag.kind == Kind::kText) return value;
  return flag.Normalized(value);
}

// Returns whether `value` is meant as a number, even an invalid one. A flag
// such as "-p" counts too, because in `-n -p` the user has forgotten the
// number.
bool IsMeantAsNumber(const std::string& value) {
  return ParseUnsigned(value).ok() ||
         value.find_first_not_of("0123456789") == std::string::npos ||
         value[0] == '-' || value[0] == '+';
}

class Parser {
 public:
  Parser(Command* root, std::vector<std::string> words)
      : words_(std::move(words)) {
    line_.command = root;
    built_in_.Add("help,h", &line_.help, "");
    built_in_.Add("version", &line_.version, "");
  }

  ParsedLine Run() {
    const Status found = FindCommand();
    // As in cobra, an unknown command is the first error only at the root.
    if (line_.command->parent() == nullptr) line_.status = found;
    bool stop = false;
    while (!stop && next_ < words_.size()) {
      const Status taken = Take(words_[next_++]);
      stop = !taken.ok() && dialect() == Dialect::kCobra;
      if (line_.status.ok()) line_.status = taken;
    }
    if (line_.status.ok()) line_.status = found.ok() ? SetPositionals() : found;
    line_.version = line_.version && line_.status.ok() && !line_.help;
    return std::move(line_);
  }

 private:
  Dialect dialect() const { return line_.command->dialect; }

  // Descends to the named command and removes its names from words_.
  Status FindCommand() {
    while (!line_.command->commands().empty()) {
      const size_t at = FirstName();
      if (at >= words_.size()) break;
      const auto word = words_.begin() + static_cast<int64_t>(at);
      Command* const below = line_.command->Find(*word);
      if (below == nullptr) {
        Status unknown = UnknownCommand(*word);
        // At the root, a later --help does not excuse it.
        if (line_.command->parent() == nullptr) words_.resize(at);
        return unknown;
      }
      line_.command = below;
      words_.erase(word);
    }
    return Status::Ok();
  }

  // The index of the first word that is neither a flag nor a flag's value.
  size_t FirstName() {
    size_t at = 0;
    for (; at < words_.size(); ++at) {
      const std::string& word = words_[at];
      if (word == "--") return at + 1;
      if (!word.empty() && word[0] != '-') break;
      const bool is_long = word.starts_with("--");
      if (word.contains('=')) continue;
      if (!is_long && word.size() != 2) continue;
      const Flag* const flag = is_long ? Find(word.substr(2)) : Find(word[1]);
      if (flag == nullptr || !flag->is_switch()) ++at;
    }
    return at;
  }

  Status UnknownCommand(const std::string& word) const {
    const Command& group = *line_.command;
    const Names names = group.SubcommandNames();
    const std::string lower = Lower(word);
    Names meant = SynonymsOf(lower, kCommandSynonyms, names);
    // The user may have left out the parent command, as with `restore` for
    // `snapshot restore`.
    for (const auto& below : group.commands()) {
      const Names nested = below->SubcommandNames();
      if (std::ranges::count(nested, lower) > 0)
        meant.push_back(Format("{} {}", below->name(), lower));
    }
    if (meant.empty() || std::ranges::count(names, lower) > 0)
      meant = SimilarNames(lower, names);
    return InvalidArgumentError(Format("unknown command {} for {}{}",
                                       Quoted(word), Quoted(FullName(group)),
                                       Suggestions(meant)));
  }

  std::string FlagSuggestions(const std::string& name) const {
    // If more commands than this have the unknown flag, none of them is
    // suggested, because the flag does not show which one was meant.
    constexpr size_t kOtherCommandsMax = 2;
    if (name.size() <= 1) return "";
    const Command& command = *line_.command;
    const Command* const parent = command.parent();
    const std::string lower = Lower(name);
    // In `keep conf/ --age 1y`, the subcommand is missing.
    const Names below = CommandsWithFlag(command, lower);
    if (parent != nullptr && !below.empty()) return Suggestions(below);
    Names names = {"help"};
    for (const Flag* flag : command.AllFlags()) {
      if (!flag->hidden) names.push_back(flag->name);
    }
    Names meant = SynonymsOf(lower, kFlagSynonyms, names);
    if (meant.empty()) meant = SimilarNames(lower, names);
    if (!meant.empty() || parent == nullptr) return Suggestions(meant, "--");
    // A program's top-level commands do unrelated things, so do not suggest
    // `get` for `watch --from-key`. The exception is --made-by: a user who
    // selects an author wants a command that can do so.
    if (parent->parent() == nullptr && !lower.starts_with("made-by")) return "";
    const Names others = CommandsWithFlag(*parent, lower);
    return others.size() <= kOtherCommandsMax ? Suggestions(others) : "";
  }

  Status Take(const std::string& word) {
    if (line_.before_dashes || word.size() < 2 || word[0] != '-') {
      line_.arguments.push_back(word);
      return Status::Ok();
    }
    if (word == "--") {
      line_.before_dashes = line_.arguments.size();
      return Status::Ok();
    }
    if (word[1] == '-') return TakeName(word.substr(2));
    return dialect() == Dialect::kGoFlag && word != "-h"
               ? TakeName(word.substr(1))
               : TakeLetters(word.substr(1));
  }

  // `text` follows "--".
  Status TakeName(const std::string& text) {
    if (text[0] == '-' || text[0] == '=') {
      return InvalidArgumentError(Format("bad flag syntax: --{}", text));
    }
    const size_t equals = text.find('=');
    const std::string name = text.substr(0, equals);
    Flag* const flag = Find(name);
    if (flag == nullptr) {
      return InvalidArgumentError(
          Format("unknown flag: --{}{}", name, FlagSuggestions(name)));
    }
    if (equals != std::string::npos) return Set(flag, text.substr(equals + 1));
    if (flag->is_switch()) return Set(flag, "true");
    if (next_ == words_.size()) {
      return InvalidArgumentError(Format("flag needs an argument: --{}", name));
    }
    return Set(flag, words_[next_++]);
  }

  // `text` follows "-": switches, and at the end one flag with a value.
  Status TakeLetters(const std::string& text) {
    for (size_t i = 0; i < text.size(); ++i) {
      const std::string rest = text.substr(i + 1);
      Flag* const flag = Find(text[i]);
      const std::string where = Format("'{}' in -{}", text[i], text.substr(i));
      if (flag == nullptr) {
        return InvalidArgumentError(
            Format("unknown shorthand flag: {}{}", where,
                   FlagSuggestions(text.substr(0, text.find('=')))));
      }
      if (rest.starts_with('=')) return SetByLetter(flag, rest.substr(1));
      if (flag->is_switch()) {
        RETURN_IF_ERROR(Set(flag, "true"));
        continue;
      }
      if (!rest.empty()) return SetByLetter(flag, rest);
      if (next_ < words_.size()) return SetByLetter(flag, words_[next_++]);
      return InvalidArgumentError(Format("flag needs an argument: {}", where));
    }
    return Status::Ok();
  }

  // A numeric flag may share its letter with a later flag of the command, which
  // gets the other values: `-n 3` is --limit, and `-n shop` is --namespace.
  Status SetByLetter(Flag* first, const std::string& value) const {
    if (first->kind != Kind::kNumber ||
        IsMeantAsNumber(Respelled(dialect(), *first, value)))
      return Set(first, value);
    for (Flag& other : line_.command->flags.all()) {
      if (&other != first && other.letter == first->letter)
        return Set(&other, value);
    }
    return Set(first, value);
  }

  // A flag of the command, of one above it, or a built-in one.
  template <typename Key>
  Flag* Find(const Key& key) {
    for (Command* at = line_.command; at != nullptr; at = at->parent()) {
      if (Flag* const flag = at->flags.Find(key)) return flag;
    }
    Flag* const flag = built_in_.Find(key);
    const bool absent = flag != nullptr && flag->name == "version" &&
                        !line_.command->has_version_flag;
    return absent ? nullptr : flag;
  }

  Status Set(Flag* flag, const std::string& value) const {
    const std::string letter =
        flag->letter == 0 ? "" : Format("-{}, ", flag->letter);
    return Set(flag, value, Format("\"{}--{}\" flag", letter, flag->name));
  }

  Status Set(Flag* flag, const std::string& value,
             const std::string& what) const {
    return flag->SetAsPflag(Respelled(dialect(), *flag, value))
        .WithContext(Format("invalid argument {} for {}", Quoted(value), what));
  }

  // A positional such as "NAME..." takes the words that the others leave.
  Status SetPositionals() {
    std::vector<Flag>& positionals = line_.command->positionals.all();
    const Names& words = line_.arguments;
    const size_t left =
        words.size() + 1 - std::min(words.size() + 1, positionals.size());
    size_t at = 0;
    for (Flag& positional : positionals) {
      const size_t count = positional.name.ends_with("...") ? left : 1;
      for (const size_t end = std::min(at + count, words.size()); at < end;
           ++at)
        RETURN_IF_ERROR(Set(&positional, words[at], positional.name));
    }
    if (positionals.empty() || at == words.size()) return Status::Ok();
    return InvalidArgumentError(
        Format("unexpected argument {}", Quoted(words[at])));
  }

  std::vector<std::string> words_;
  size_t next_ = 0;
  ParsedLine line_;
  Flags built_in_;
};

Status CheckRequired(const Command& command) {
  for (const Flag& positional : command.positionals.all()) {
    if (!positional.required || positional.given) continue;
    return InvalidArgumentError(Format("missing argument {}", positional.name));
  }
  std::string missing;
  for (const Flag* flag : command.AllFlags()) {
    if (!flag->required || flag->given) continue;
    missing += (missing.empty() ? "" : ", ") + Quoted(flag->name);
  }
  if (missing.empty()) return Status::Ok();
  return InvalidArgumentError(Format("required flag(s) {} not set", missing));
}

}  // namespace

ParsedLine Parse(Command* root, const std::vector<std::string>& words) {
  return Parser(root, words).Run();
}

std::optional<Status> HandleUsage(const ParsedLine& line, std::ostream* out) {
  const Command& command = *line.command;
  if (line.help || (line.status.ok() && !command.commands().empty())) {
    *out << Help(command);
    return Status::Ok();
  }
  const Status status = line.status.ok() ? CheckRequired(command) : line.status;
  if (!status.ok()) {
    return InvalidArgumentError(Format("{}\nRun '{} --help' for usage.",
                                       status.message(), FullName(command)));
  }
  if (!command.print) return std::nullopt;
  const StatusOr<std::string> text = command.print(line.arguments);
  if (text.ok()) *out << *text;
  return text.status();
}

int Report(const Outcome& outcome, std::ostream* out, std::ostream* err) {
  out->flush();
  if (!outcome.status().ok()) {
    *err << "Error: " << WithoutPasswords(outcome.status().message()) << "\n";
  }
  return outcome.exit_code();
}

}  // namespace strata::line
