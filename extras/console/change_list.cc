#include "extras/console/change_list.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "base/base64.h"
#include "engine/history/read/past_reader.h"
#include "extras/console/change_filter.h"
#include "extras/console/key_change.h"

namespace strata::console {
namespace {

constexpr size_t kStepChanges = 100;
constexpr size_t kStepValueBytes = 512 << 10;
constexpr int kStepReads = 32;
constexpr size_t kStepGaps = 100;

// The page lists each revision from its beginning. So a step in reverse returns
// only whole revisions, and the next steps read forwards through the one that
// it has stopped in.
class ChangeListStep {
 public:
  ChangeListStep(const engine::Store& store, const ChangeListRequest& request,
                 Decoder* decoder)
      : store_(store), request_(request), decoder_(decoder), filter_(request) {}

  StatusOr<Json> Run(Revision since, const engine::ChangePosition& start) {
    const KeyRange range = {request_.key, request_.end};
    engine::PastChanges reader(range, filter_.selection(), start);
    const engine::TakeChange take = std::bind_front(&ChangeListStep::Add, this);
    for (int reads = 0; !reader.position().done() && !full() &&
                        (reads < kStepReads || reader.position() == start);
         ++reads) {
      RETURN_IF_ERROR(reader.ReadSome(store_, take));
    }
    const engine::ChangePosition at = reader.position();
    if (at.done()) return Describe(since, start.after, "");
    if (!at.reverse) return Describe(since, at.until, at.Token());
    if (at.sequence == 0) return Describe(since, at.until, "");
    changes_.erase(changes_.lower_bound({-at.until.value(), ""}),
                   changes_.end());
    folded_.erase(at.until);
    return Describe(since, at.until,
                    engine::ChangePosition{at.until - 1, at.until}.Token());
  }

 private:
  // The arguments are those of the next step.
  StatusOr<Json> Describe(Revision since, Revision until,
                          const std::string& token) {
    Json json = {{"changes", Json::array()},
                 {"folded", folded_.size()},
                 {"gaps", Json::array()}};
    for (auto& [place, change] : changes_)
      json["changes"].push_back(std::move(change.second));
    const auto keys = KeyBounds::Of({request_.key, request_.end});
    ASSIGN_OR_RETURN(const auto gaps,
                     engine::PastReader(*store_.Pin())
                         .Gaps(keys, since, kStepGaps, engine::keep::kNever));
    for (const HistoryGap& gap : gaps) {
      if (!filter_.Skips(gap)) json["gaps"].push_back(DescribeGap(gap));
    }
    if (until <= since) return json;
    json["next"] = {{"since", std::to_string(since.value())},
                    {"until", std::to_string(until.value())},
                    {"from", token}};
    return json;
  }

  bool full() const {
    return changes_.size() + folded_.size() == kStepChanges ||
           bytes_ > kStepValueBytes;
  }

  bool Add(const engine::PastChange& change) {
    const std::string_view key = change.kv.key;
    if (full()) return false;
    if (request_.objects && !request_.objects->Contains(key)) return true;
    const ChangedValues values = ChangedValues::Of(change);
    bytes_ += key.size() + change.kv.value.size() +
              (values.before ? values.before->size() : 0);
    if (filter_.Folds(key, values, decoder_)) {
      folded_.insert(change.kv.mod_revision);
      return true;
    }
    Json json = DescribeChange(change);
    json["key"] = EncodeBase64(key);
    json.update(values.Describe(request_.reveal, decoder_));
    if (request_.classify)
      json.update(values.Classify(filter_.root(), key, decoder_));
    auto& [sequence, shown] =
        changes_[{-change.kv.mod_revision.value(), std::string(key)}];
    if (change.sequence < sequence) return true;
    sequence = change.sequence;
    shown = std::move(json);
    return true;
  }

  const engine::Store& store_;
  const ChangeListRequest& request_;
  Decoder* const decoder_;
  const ChangeFilter filter_;
  // The newest revision first, and in it the last change of each key, with its
  // sequence.
  std::map<std::pair<int64_t, std::string>, std::pair<uint32_t, Json>> changes_;
  std::multiset<Revision> folded_;
  size_t bytes_ = 0;
};

}  // namespace

StatusOr<Json> ListChanges(const engine::Store& store,
                           const ChangeListRequest& request, Decoder* decoder) {
  if (request.since > request.until)
    return InvalidArgumentError("the time span ends before it begins");
  const Revision current = store.revision();
  const Revision since = std::clamp(request.since, Revision(1), current);
  engine::ChangePosition start = {
      .after = since,
      .until = std::clamp(request.until, Revision(1), current),
      .reverse = request.page_token.empty()};
  RETURN_IF_ERROR(start.ResumeAt(request.page_token));
  RETURN_IF_ERROR(start.Resolve(current));
  return ChangeListStep(store, request, decoder).Run(since, start);
}

}  // namespace strata::console
