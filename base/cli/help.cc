#include "base/cli/help.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/cli/columns.h"
#include "base/cli/parse.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/strings.h"

namespace strata::line {
namespace {

constexpr size_t kColumns = 80;
// If the left column is wider than this, the text starts on a new line.
constexpr size_t kLeftMax = 26;

// Wraps `text`, and indents all lines but the first by `indent`.
std::string Wrapped(const std::string& text, size_t indent) {
  std::string out;
  size_t column = indent;
  size_t at = 0;
  while (at < text.size()) {
    const size_t end = std::min(text.find(' ', at), text.size());
    const std::string word = text.substr(at, end - at);
    if (column > indent && column + 1 + word.size() > kColumns) {
      out += "\n" + std::string(indent, ' ');
      column = indent;
    } else if (column > indent) {
      out += ' ';
      ++column;
    }
    out += word;
    column += word.size();
    at = end + 1;
  }
  return out;
}

using Rows = std::vector<std::pair<std::string, std::string>>;

// Each name, followed by its wrapped description.
std::string SectionText(const Rows& rows) {
  // The empty cell after each name makes AlignColumns pad the name.
  std::vector<std::vector<std::string>> cells;
  for (const auto& [left, right] : rows)
    cells.push_back({left.size() > kLeftMax ? "" : left, std::string()});
  const std::vector<std::string> names = text::AlignColumns(cells, "ll");
  std::string out;
  for (size_t i = 0; i < rows.size(); ++i) {
    const auto& [left, right] = rows[i];
    if (left.size() > kLeftMax) out += Format("  {}\n", left);
    const std::string start = Format("  {}  ", names[i]);
    out += start + Wrapped(right, start.size()) + "\n";
  }
  return out;
}

// A command's line in its parent's help. If both do not fit into it, the names
// of the subcommands say more than the description.
std::string SummaryOf(const Command& command) {
  constexpr size_t kSummaryColumns = 64;
  if (command.commands().empty()) return command.about();
  const std::string names = Join(command.SubcommandNames(), ", ");
  const std::string both = Format("{}: {}", command.about(), names);
  return both.size() <= kSummaryColumns ? both : names;
}

// Rows under headings, which keep the order of their first use.
class Sections {
 public:
  void Add(const std::string& title, std::string left, std::string right) {
    auto found = std::ranges::find(sections_, title, &Section::first);
    if (found == sections_.end()) found = sections_.insert(found, {title, {}});
    found->second.emplace_back(std::move(left), std::move(right));
  }

  std::string Text() const {
    std::string out;
    for (const auto& [title, rows] : sections_) {
      out += "\n" + title + "\n" + SectionText(rows);
    }
    return out;
  }

 private:
  using Section = std::pair<std::string, Rows>;
  std::vector<Section> sections_;
};

// The type shown after a flag's name, indexed by Kind.
constexpr const char* kKindNames[] = {"",          " text", " number", " size",
                                      " duration", " list", " value"};

// As in pflag, the help omits a default that is its type's zero value.
bool IsZero(const Flag& flag) {
  const std::string& shown = flag.shown_default;
  return shown.empty() || (flag.kind != Kind::kText &&
                           (shown == "false" || shown == "0" || shown == "0s"));
}

// A program with many global flags lists them with a command of its own.
bool ListsFlagsApart(const Command& command) {
  return command.Find("options") != nullptr;
}

}  // namespace

std::string FullName(const Command& command) {
  const Command* root = &command;
  while (root->parent() != nullptr) root = root->parent();
  const std::string path = command.path();
  return path.empty() ? root->name() : Format("{} {}", root->name(), path);
}

std::string FlagsHelp(const Command& command) {
  Sections sections;
  for (const Command* at = &command; at != nullptr; at = at->parent()) {
    if (at != &command && ListsFlagsApart(*at)) break;
    for (const Flag& flag : at->flags.all()) {
      if (flag.hidden) continue;
      std::string left = "--" + flag.name;
      if (flag.letter != 0) left = Format("-{}, {}", flag.letter, left);
      left += kKindNames[static_cast<int>(flag.kind)];
      std::string right = flag.help + (flag.required ? " (required)" : "");
      if (!IsZero(flag)) {
        right += Format(" (default {})", flag.shown_default);
      }
      sections.Add(flag.group, std::move(left), std::move(right));
    }
  }
  return sections.Text();
}

std::string Help(const Command& command) {
  const bool root = command.parent() == nullptr;
  std::string usage = command.usage();
  if (!root) usage = Format("{} {}", FullName(*command.parent()), usage);
  Sections sections;
  for (const Flag& positional : command.positionals.all()) {
    const std::string& name = positional.name;
    usage += positional.required ? " " + name : Format(" [{}]", name);
    sections.Add("Arguments", name, positional.help);
  }
  for (const auto& below : command.commands()) {
    sections.Add(root ? below->group() : "Commands", below->name(),
                 SummaryOf(*below));
  }
  return Format("{}\n\nUsage: {}\n{}{}{}", Wrapped(command.about(), 0), usage,
                sections.Text(),
                ListsFlagsApart(command) ? "" : FlagsHelp(command),
                command.notes.empty() ? "" : "\n" + command.notes + "\n");
}

void AddHelp(Command* root, const std::string& group) {
  root->Add("help [command]", "Shows help for a command", group)->print =
      [root](const std::vector<std::string>& words) -> StatusOr<std::string> {
    const ParsedLine line = Parse(root, words);
    RETURN_IF_ERROR(line.status);
    return Help(*line.command);
  };
}

}  // namespace strata::line
