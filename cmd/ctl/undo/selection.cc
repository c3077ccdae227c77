#include "cmd/ctl/undo/selection.h"

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"
#include "cmd/ctl/command.h"
#include "extras/readable/object.h"
#include "library/db/key_intervals.h"

namespace strata::ctl::undo {

Status Selection::ParseObjects() {
  objects.clear();
  std::vector<std::optional<std::string>> scopes(spaces.begin(), spaces.end());
  if (kubernetes && spaces.empty()) scopes.emplace_back();
  for (const auto& space : scopes) {
    for (const std::string& name :
         names.empty() ? std::vector{std::string()} : names) {
      ASSIGN_OR_RETURN(auto selector,
                       readable::ObjectSelector::Parse(root, space, name));
      objects.push_back(std::move(selector));
    }
  }
  return Status::Ok();
}

std::string Selection::AnyKey() const {
  if (!whole_spaces().empty()) return NamespaceKey(spaces.front());
  if (!objects.empty()) return objects.front().prefix();
  return keys.empty() ? KeyBounds::OfPrefix(prefixes.front()).begin
                      : keys.front();
}

std::string Selection::Arguments() const {
  std::string text;
  for (const std::string& key : keys)
    text += Format(" --exact {}", ShellWord(key));
  for (const std::string& prefix : prefixes) {
    text +=
        prefix.empty() ? " --all" : Format(" --prefix {}", ShellWord(prefix));
  }
  for (const std::string& space : spaces)
    text += Format(" --namespace {}", ShellWord(space));
  if (kubernetes) text += " --kubernetes";
  // Kinds are joined by commas, since a second word would be a name.
  for (const std::string& name : names) {
    const bool joins = &name != &names.front() && !name.contains('/');
    text += (joins ? "," : " ") + ShellWord(name);
  }
  if (root != kDefaultRoot)
    text += Format(" --etcd-prefix {}", ShellWord(root));
  return Trimmed(text);
}

StatusOr<std::vector<KeyBounds>> Selection::Intervals(State past,
                                                      State now) const {
  api::KeyIntervals intervals;
  for (const std::string& key : keys) {
    intervals.Add({.begin = key, .end = key + '\0'});
  }
  for (const std::string& prefix : prefixes) {
    intervals.Add(KeyBounds::OfPrefix(prefix));
  }
  ASSIGN_OR_RETURN(const auto ranges, kubernetes::RangesOf(objects, past, now));
  for (const KeyBounds& range : ranges) intervals.Add(range);
  return intervals.List();
}

Status Selection::CheckKinds(std::span<const KeyBounds> intervals) const {
  for (const readable::ObjectSelector& selector : objects) {
    std::string first;
    for (const KeyBounds& range : intervals) {
      const auto kind = kubernetes::KindOf(root, range.begin, range.end);
      if (!selector.has_kind() || !kind || selector.KeysOfKind(*kind).empty())
        continue;
      if (first.empty()) first = kind->kind_prefix;
      if (first == kind->kind_prefix) continue;
      return InvalidArgumentError(
          Format("the kind fits both {} and {}; write KIND.GROUP",
                 ShellWord(first), ShellWord(kind->kind_prefix)));
    }
  }
  return Status::Ok();
}

bool Selection::Contains(const KeyValue& kv) const {
  if (std::ranges::find(keys, kv.key) != keys.end()) return true;
  for (const std::string& prefix : prefixes) {
    if (kv.key.starts_with(prefix)) return true;
  }
  return std::ranges::any_of(objects, [&](const auto& selector) {
    if (!selector.Contains(kv.key)) return false;
    const auto key = readable::ParseObjectKey(root, kv.key);
    if (selector.space().empty() || key->space.empty()) return true;
    if (key->name.contains('/')) return false;
    // An extension API server may lay out its keys differently, so the object's
    // own metadata decides if it is readable.
    const readable::Tree object = readable::DecodeStored(kv.value);
    return object.is_null() ||
           readable::TextOf(object, "metadata", "namespace") ==
               selector.space();
  });
}

bool Selection::Names(std::string_view key) const {
  return std::ranges::find(keys, key) != keys.end() ||
         std::ranges::any_of(objects, [key](const auto& selector) {
           return selector.has_kind() && selector.Contains(key);
         });
}

bool Selection::NamesObject(std::string_view key) const {
  return std::ranges::find(keys, key) != keys.end() ||
         std::ranges::any_of(objects, [key](const auto& selector) {
           return selector.has_name() && selector.Contains(key);
         });
}

}  // namespace strata::ctl::undo
