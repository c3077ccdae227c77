#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/cli/flags.h"
#include "base/cli/numbers.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/status.h"
#include "base/strings.h"
#include "node/state/auto_compactor.h"
#include "server/urls.h"

// Parsers for the values of etcd's flags, with Go's syntax and etcd's error
// text.
namespace strata::daemon {

// Adds a comma-separated list. Unlike in pflag, a repeated flag replaces it.
void AddList(const std::string& name, std::vector<std::string>* target,
             const std::string& help, line::Flags* flags);

// Returns a parser that maps each word of `choices`, which are in lower case,
// to its value. It accepts any letter case.
template <typename Value>
auto OneOf(const std::map<std::string, Value>& choices) {
  return [choices](const std::string& word) -> StatusOr<Value> {
    if (choices.contains(Lower(word))) return choices.at(Lower(word));
    std::vector<std::string> words;
    words.reserve(choices.size());
    for (const auto& choice : choices) words.push_back(choice.first);
    return InvalidArgumentError(
        Format("invalid value; expected one of {}", Join(words, ", ")));
  };
}

// Like OneOf, but as in etcd an unknown word selects the default, `usual`.
template <typename Value>
void AddWord(const std::string& name, Value* target, const std::string& usual,
             const std::map<std::string, Value>& choices,
             const std::string& help, std::vector<std::string>* warnings,
             line::Flags* flags) {
  flags->AddCustom(name, usual, help, [=](const std::string& value) {
    const bool known = choices.contains(Lower(value));
    *target = choices.at(known ? Lower(value) : usual);
    if (!known && !value.empty()) {
      warnings->push_back(
          Format("--{}={} is not recognized; using {}", name, value, usual));
    }
    return Status::Ok();
  });
}

// A numeric flag whose value `take` validates and stores in `target`.
template <typename Target>
line::Flag* AddChecked(const std::string& name, Target* target,
                       const std::string& shown, const std::string& help,
                       Status (*take)(uint64_t, Target*), line::Flags* flags) {
  const auto set = [target, take](const std::string& value) {
    ASSIGN_OR_RETURN(const uint64_t number, line::ParseUnsigned(value));
    return take(number, target);
  };
  return flags->AddCustom(name, shown, help, set, line::Kind::kNumber);
}

// Adds a list of URLs. An empty value leaves the default.
void AddUrls(const std::string& name, std::vector<std::string>* target,
             const std::string& help, line::Flags* flags);

// Parses comma-separated URLs as etcd does: http or https with only a host and
// port, or unix or unixs with a socket path. The result is sorted and
// deduplicated, with schemes in lower case.
StatusOr<std::vector<std::string>> ParseUrls(std::string_view text);

// Normalizes --initial-cluster: UTF-8, URLs as from ParseUrls, no blanks or
// empty parts. Parts that are not NAME=URL are kept, because a member that has
// data ignores the flag.
std::string TidyInitialCluster(std::string_view text);

using server::ListenUrl;
using server::ParseListenUrl;
using server::ParseListenUrls;

// --auto-compaction-mode and -retention: a plain number is hours, or revisions.
// Empty ones are the defaults. Warns of a duration that counts revisions.
StatusOr<node::AutoCompaction> ParseCompaction(
    const std::string& mode, const std::string& retention,
    std::vector<std::string>* warnings);

}  // namespace strata::daemon
