#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/cli/flags.h"
#include "base/status.h"
#include "extras/readable/object_selector.h"

namespace strata {
class Db;
}  // namespace strata

namespace strata::history {

// Reads arguments as kubectl does, and returns each KIND or KIND/NAME once:
//
//   deploy web api     deploy/web, deploy/api
//   deploy,cm web      deploy/web, cm/web
//   deploy/web cm/api  deploy/web, cm/api
//   deploy,cm          deploy, cm
StatusOr<std::vector<std::string>> ObjectNames(
    const std::vector<std::string>& words);

// The flags that make the arguments name objects, in place of keys.
struct ObjectFlags {
  // This object outlives the flags.
  void AddTo(line::Flags* flags);

  bool given() const { return space.has_value() || kubernetes; }
  StatusOr<readable::ObjectSelector> Select(std::string_view word) const {
    return readable::ObjectSelector::Parse(etcd_prefix, space, word);
  }
  // Returns ObjectNames(words) if the Kubernetes flags were given. Otherwise
  // the words are keys, and are returned unchanged.
  StatusOr<std::vector<std::string>> Names(
      const std::vector<std::string>& words) const;
  // With the Kubernetes flags, returns the key of the one object that `word`,
  // such as deploy/web, names. Without them, `word` is the key.
  StatusOr<std::string> KeyOf(Db* db, const std::string& word) const;

  std::optional<std::string> space = std::nullopt;
  bool kubernetes = false;
  std::string etcd_prefix = readable::kDefaultEtcdPrefix;
};

}  // namespace strata::history
