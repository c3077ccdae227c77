#include "member/console/change_list.h"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "base/base64.h"
#include "engine/store/past_reader.h"
#include "member/console/key_change.h"
#include "readable/object_change.h"

namespace strata::console {
namespace {

constexpr size_t kStepChanges = 100;
constexpr size_t kStepValueBytes = 512 << 10;
constexpr int kStepReads = 32;
constexpr size_t kStepGaps = 100;

class ChangeListStep {
 public:
  ChangeListStep(const engine::Store& store, const ChangeListRequest& request)
      : store_(store), request_(request) {}

  StatusOr<Json> Run(const engine::ChangePosition& start) {
    const KeyRange range = {request_.key, request_.end};
    engine::PastChanges reader(range, {.prev_kv = true, .skip_gaps = true},
                               start);
    const engine::TakeChange take = std::bind_front(&ChangeListStep::Add, this);
    for (int reads = 0; !reader.position().done() && !full() &&
                        (reads < kStepReads || reader.position() == start);
         ++reads) {
      RETURN_IF_ERROR(reader.ReadSome(store_, take));
    }
    Json json = {{"changes", Json::array()},
                 {"folded", folded_},
                 {"gaps", Json::array()}};
    for (auto& [place, change] : changes_)
      json["changes"].push_back(std::move(change));
    ASSIGN_OR_RETURN(
        const auto gaps,
        engine::PastReader(*store_.Pin())
            .Gaps(engine::keep::KeySpan::Of(range), start.after, kStepGaps));
    for (const HistoryGap& gap : gaps) json["gaps"].push_back(DescribeGap(gap));
    if (const engine::ChangePosition next = reader.position(); !next.done()) {
      json["next"] = {{"since", std::to_string(next.after.value())},
                      {"until", std::to_string(next.until.value())},
                      {"from", next.Token()}};
    }
    return json;
  }

 private:
  bool full() const {
    return changes_.size() + folded_ == kStepChanges ||
           bytes_ > kStepValueBytes;
  }

  bool Add(const engine::PastChange& change) {
    const std::string_view key = change.kv.key;
    if (full()) return false;
    if (request_.objects && !request_.objects->Contains(key)) return true;
    const ChangedValues values = ChangedValues::Of(change);
    bytes_ += key.size() + change.kv.value.size() +
              (values.before ? values.before->size() : 0);
    if (request_.objects && !request_.show_status &&
        (request_.objects->IsIncidentalEvent(key) ||
         readable::CompareObjects(values.before, values.after).status_only)) {
      ++folded_;
      return true;
    }
    Json json = DescribeChange(change);
    json["key"] = EncodeBase64(key);
    json.update(values.Describe(request_.reveal));
    changes_.try_emplace({-change.kv.mod_revision.value(), std::string(key)},
                         std::move(json));
    return true;
  }

  const engine::Store& store_;
  const ChangeListRequest& request_;
  // The newest revision first, and in it the last change of each key.
  std::map<std::pair<int64_t, std::string>, Json> changes_;
  size_t folded_ = 0;
  size_t bytes_ = 0;
};

}  // namespace

StatusOr<Json> ListChanges(const engine::Store& store,
                           const ChangeListRequest& request) {
  if (request.since > request.until)
    return InvalidArgumentError("the time span ends before it begins");
  const Revision current = store.revision();
  engine::ChangePosition start = {
      .after = std::min(request.since, current),
      .until = std::clamp(request.until, Revision(1), current),
      .reverse = true};
  RETURN_IF_ERROR(start.ResumeAt(request.page_token));
  RETURN_IF_ERROR(start.Resolve(current));
  return ChangeListStep(store, request).Run(start);
}

}  // namespace strata::console
