#include "base/cli/command.h"

#include "base/format.h"

namespace strata::line {

Command::Command(std::string usage, std::string about, std::string group)
    : usage_(std::move(usage)),
      name_(usage_.substr(0, usage_.find(' '))),
      about_(std::move(about)),
      group_(std::move(group)) {}

std::string Command::path() const {
  if (parent_ == nullptr) return "";
  const std::string above = parent_->path();
  return above.empty() ? name_ : Format("{} {}", above, name_);
}

Command* Command::Find(std::string_view word) const {
  std::vector<Command*> preferred, yielding;
  for (const auto& command : commands_) {
    if (command->name_ == word) return command.get();
    if (!command->name_.starts_with(word)) continue;
    (command->yields_abbreviations ? yielding : preferred)
        .push_back(command.get());
  }
  const std::vector<Command*>& found = preferred.empty() ? yielding : preferred;
  return found.size() == 1 ? found.front() : nullptr;
}

std::vector<std::string> Command::SubcommandNames() const {
  std::vector<std::string> names;
  names.reserve(commands_.size());
  for (const auto& command : commands_) names.push_back(command->name_);
  return names;
}

std::vector<const Flag*> Command::AllFlags() const {
  std::vector<const Flag*> all;
  for (const Command* at = this; at != nullptr; at = at->parent_) {
    for (const Flag& flag : at->flags.all()) all.push_back(&flag);
  }
  return all;
}

}  // namespace strata::line
