#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/cli/flags.h"
#include "base/cli/outcome.h"

namespace strata::line {

// The Go library whose grammar a command follows. With kGoFlag, --help
// overrides errors in earlier words.
enum class Dialect {
  kCobra,
  kGoFlag,  // -name with one dash; blanks around values; -1s means 0
};

// A node of a program's command tree, from which parsing, help and completion
// all work. Used by one thread.
class Command {
 public:
  // The first word of `usage` is the name. The help lists commands by `group`.
  Command(std::string usage, std::string about, std::string group = "Commands");
  virtual ~Command() = default;
  Command(const Command&) = delete;
  Command& operator=(const Command&) = delete;

  // Adds a subcommand, which inherits the dialect, and the group if empty.
  template <typename Type = Command>
  Type* Add(const std::string& usage, const std::string& about,
            const std::string& group = "") {
    auto owned =
        std::make_unique<Type>(usage, about, group.empty() ? group_ : group);
    Type* const added = owned.get();
    added->parent_ = this;
    added->dialect = dialect;
    commands_.push_back(std::move(owned));
    return added;
  }

  const std::string& name() const { return name_; }
  const std::string& usage() const { return usage_; }
  const std::string& about() const { return about_; }
  const std::string& group() const { return group_; }
  Command* parent() const { return parent_; }  // null for the root
  const std::vector<std::unique_ptr<Command>>& commands() const {
    return commands_;
  }
  // "endpoint status", without the program's name.
  std::string path() const;

  // The subcommand of this name, or the only one with this prefix; else null.
  Command* Find(std::string_view word) const;
  std::vector<std::string> SubcommandNames() const;
  // The command's own flags, then those that it inherits.
  std::vector<const Flag*> AllFlags() const;

  Flags flags;  // subcommands inherit them
  // "FILE", in order; if empty, any arguments are accepted. One of them may end
  // in "...", and then takes the arguments that the others leave.
  Flags positionals;
  std::string notes;  // the end of the help, with an example
  Dialect dialect = Dialect::kCobra;
  bool has_version_flag = false;
  // An abbreviation means this command only if it fits no other. Set for a
  // command that would make an abbreviation of etcdctl's ambiguous.
  bool yields_abbreviations = false;
  // Set for a command that only prints text, such as `help`.
  std::function<StatusOr<std::string>(const std::vector<std::string>&)> print;

 private:
  const std::string usage_;
  const std::string name_;
  const std::string about_;
  const std::string group_;
  Command* parent_ = nullptr;
  std::vector<std::unique_ptr<Command>> commands_;
};

// A command that runs in its program's `Context`.
//
//   auto options = std::make_shared<GetOptions>();
//   auto* get = root->Add("get <key> [range_end]", "Gets a key or a range");
//   get->flags.Add("prefix", &options->prefix, "Get keys with this prefix");
//   get->run = [options](Context& context) { return Get(context, *options); };
template <typename Context>
class CommandOf : public Command {
 public:
  using Command::Command;

  CommandOf* Add(const std::string& usage, const std::string& about,
                 const std::string& group = "") {
    return Command::Add<CommandOf>(usage, about, group);
  }

  std::function<Outcome(Context& context)> run;  // empty if it has subcommands
  bool offline = false;                          // it needs no cluster
};

}  // namespace strata::line
