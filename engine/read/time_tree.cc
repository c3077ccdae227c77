#include "engine/read/time_tree.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/index/read_probe.h"
#include "engine/read/time_search.h"

namespace strata::engine {
namespace {

constexpr size_t kTimeFanout = 8;
constexpr size_t kSingleLeavesMax = 16 << 10;

void AddChild(size_t number, const TimeSpan& child,
              std::vector<TimeSpan>* nodes) {
  number % kTimeFanout == 0 ? nodes->push_back(child)
                            : nodes->back().Extend(child);
}

}  // namespace

struct TimeTree::Levels {
  std::weak_ptr<const void> state;           // a view would hold its pages
  const void* address = nullptr;             // of the state
  std::vector<std::vector<TimeSpan>> nodes;  // the leaves first
  bool single = false;                       // each leaf is one summary
};

// A revision may be in several summaries of the journal, so `next_` skips what
// has been added.
class TimeTree::Walk {
 public:
  Walk(const Source& source, const Levels& levels, Revision first,
       Revision last, TimeSearch* search)
      : source_(source),
        levels_(levels),
        first_(first),
        last_(last),
        search_(*search) {}

  Status AddNodes(size_t level, size_t begin) {
    const std::vector<TimeSpan>& nodes = levels_.nodes[level];
    for (size_t i = begin; i < std::min(begin + kTimeFanout, nodes.size());
         ++i) {
      if (Passes(nodes[i])) continue;
      RETURN_IF_ERROR(level > 0 ? AddNodes(level - 1, i * kTimeFanout)
                                : AddLeaf(nodes[i]));
    }
    return Status::Ok();
  }

 private:
  // Returns false if the search needs the parts of `span`.
  bool Passes(const TimeSpan& span) {
    if (span.last < next_ || span.first > last_) return true;
    if (span.first < first_ || span.last > last_ || !search_.TakesWhole(span))
      return false;
    search_.Add(span);
    next_ = span.last + 1;
    return true;
  }

  Status AddEach(const TimeSpan& summary) {
    const Revision from =
        std::max(summary.first, std::exchange(next_, summary.last + 1));
    return source_.add_each(from, std::min(summary.last, last_));
  }

  Status AddLeaf(const TimeSpan& leaf) {
    if (levels_.single) return AddEach(leaf);
    return source_.for_each(std::max(leaf.first, next_),
                            [&](const TimeSpan& span) -> StatusOr<bool> {
                              ProbeRead();
                              if (!Passes(span)) RETURN_IF_ERROR(AddEach(span));
                              return span.last < leaf.last;
                            });
  }

  const Source& source_;
  const Levels& levels_;
  const Revision first_;
  const Revision last_;
  TimeSearch& search_;
  Revision next_ = first_;
};

StatusOr<std::shared_ptr<const TimeTree::Levels>> TimeTree::LevelsOf(
    const Source& source) {
  // While the state lives, no other has its address.
  if (auto known = levels_.Share(); known != nullptr &&
                                    known->address == source.state.get() &&
                                    !known->state.expired())
    return known;
  const auto built = std::make_shared<Levels>();
  built->state = source.state;
  built->address = source.state.get();
  built->nodes.emplace_back();
  size_t count = 0;
  std::vector<TimeSpan> summaries;
  RETURN_IF_ERROR(source.for_each(Revision(), [&](const TimeSpan& span) {
    ProbeRead();
    AddChild(count++, span, &built->nodes.back());
    if (count <= kSingleLeavesMax) summaries.push_back(span);
    return true;
  }));
  built->single = count <= kSingleLeavesMax;
  if (built->single) built->nodes.back() = std::move(summaries);
  while (built->nodes.back().size() > kTimeFanout) {
    std::vector<TimeSpan> parents;
    count = 0;
    for (const TimeSpan& child : built->nodes.back())
      AddChild(count++, child, &parents);
    built->nodes.push_back(std::move(parents));
  }
  levels_.Exchange(built);
  return std::shared_ptr<const Levels>(built);
}

Status TimeTree::Search(const Source& source, Revision first, Revision last,
                        TimeSearch* search) {
  if (last < first) return Status::Ok();
  ASSIGN_OR_RETURN(const auto levels, LevelsOf(source));
  return Walk(source, *levels, first, last, search)
      .AddNodes(levels->nodes.size() - 1, 0);
}

}  // namespace strata::engine
