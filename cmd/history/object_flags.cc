#include "cmd/history/object_flags.h"

#include <algorithm>
#include <functional>
#include <set>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "extras/kubernetes/keys.h"

namespace strata::history {

StatusOr<std::vector<std::string>> ObjectNames(
    const std::vector<std::string>& words) {
  if (words.empty() || (words.size() == 1 && words[0].empty())) return words;
  const auto has_slash = [](const std::string& word) {
    return word.contains('/');
  };
  // An empty argument is refused, because it may come from an unset shell
  // variable.
  if (std::ranges::count(words, "") > 0)
    return InvalidArgumentError("a KIND or NAME is empty");
  std::vector<std::string> names;
  std::set<std::string> seen;
  const auto add = [&](const std::string& name) {
    if (seen.insert(name).second) names.push_back(name);
  };
  if (std::ranges::any_of(words, has_slash)) {
    for (const std::string& word : words) {
      if (!has_slash(word) || word.find(',') < word.find('/'))
        return InvalidArgumentError(
            Format("{} is not KIND/NAME; write `deployment web api` or "
                   "`deployment/web service/api`, but do not mix them",
                   QuotedShort(word)));
      add(word);
    }
    return names;
  }
  for (const std::string& kind : Split(words[0], ',')) {
    if (kind.empty())
      return InvalidArgumentError(
          Format("{} has an empty KIND", QuotedShort(words[0])));
    if (words.size() == 1) add(kind);
    for (size_t i = 1; i < words.size(); ++i) add(kind + "/" + words[i]);
  }
  return names;
}

void ObjectFlags::AddTo(line::Flags* flags) {
  const bool shares_letter = flags->Find('n') != nullptr;
  flags->AddCustom(
      "namespace,n", "",
      Format("This Kubernetes namespace; write KIND NAME or KIND/NAME for the "
             "key{}",
             shares_letter ? ". A number after -n is --limit" : ""),
      line::Store(&space, std::identity()), line::Kind::kText);
  flags->Add("kubernetes", &kubernetes, "The same for the whole cluster");
  flags->Add("etcd-prefix", &etcd_prefix,
             "The Kubernetes API server's --etcd-prefix");
}

StatusOr<std::vector<std::string>> ObjectFlags::Names(
    const std::vector<std::string>& words) const {
  if (!given()) return words;
  return ObjectNames(words);
}

StatusOr<std::string> ObjectFlags::KeyOf(Db* db,
                                         const std::string& word) const {
  if (!given()) return word;
  ASSIGN_OR_RETURN(const auto object, Select(word));
  return kubernetes::FindKey(db, object, word);
}

}  // namespace strata::history
