#include "extras/console/change_filter.h"

#include <algorithm>

#include "base/strings.h"
#include "extras/readable/object_change.h"
#include "extras/readable/object_key.h"

namespace strata::console {

ChangeFilter::ChangeFilter(const ChangeListRequest& request)
    : request_(request),
      cluster_(WholeCluster(request.objects ? request.objects->root()
                                            : readable::kDefaultEtcdPrefix)) {
  selection_.by = request.by;
  if (!request.classify) return;
  if (request.objects) {
    selection_.component = request.objects->component();
    selection_.skip_prefixes = request.objects->skip_prefixes();
  }
  if (request.show_status || NamesKind() || !root().starts_with(request.prefix))
    return;
  const auto skip = [&](const char* kind) {
    selection_.skip_prefixes.push_back(root().substr(request.prefix.size()) +
                                       kind);
  };
  std::ranges::for_each(readable::kTransientKinds, skip);
  if (request.skip_churn) std::ranges::for_each(readable::kChurnKinds, skip);
}

// A user who enters the prefix of Pods wants to see them, whoever wrote them.
bool ChangeFilter::NamesKind() const {
  return request_.objects ? request_.objects->has_kind()
                          : request_.prefix.size() > root().size();
}

bool ChangeFilter::Folds(std::string_view key, const ChangedValues& values,
                         Decoder* decoder) const {
  if (request_.show_status) return false;
  if (!request_.classify) {
    return request_.objects && (request_.objects->IsIncidentalEvent(key) ||
                                values.Compare(decoder).status_only);
  }
  if (key == kApiServerCompactKey) return request_.prefix != key;
  if (!cluster_.Contains(key)) return false;
  const readable::ObjectChange change = values.Compare(decoder);
  return NamesKind() ? change.status_only
                     : readable::IsFolded(cluster_, key, change);
}

bool ChangeFilter::Skips(const HistoryGap& gap) const {
  return std::ranges::any_of(
      selection_.skip_prefixes, [&](const std::string& rest) {
        const std::string skipped = request_.prefix + rest;
        return gap.begin.starts_with(skipped) && !gap.end.empty() &&
               gap.end <= PrefixEnd(skipped);
      });
}

}  // namespace strata::console
