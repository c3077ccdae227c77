#include "engine/btree/state.h"

#include <vector>

#include "engine/btree/find_many.h"

namespace strata::engine::btree {
namespace {

StatusOr<std::optional<std::string_view>> FindValue(const PageSource& source,
                                                    const Bucket& table,
                                                    std::string_view key) {
  ASSIGN_OR_RETURN(std::optional<Item> item, Find(source, table, key));
  if (!item || item->flags != 0) return std::optional<std::string_view>();
  return std::optional<std::string_view>(item->value);
}

}  // namespace

StatusOr<std::unique_ptr<State>> State::Make(
    const PageSource& source, const Meta& meta, const Mark& mark,
    std::shared_ptr<const Mapping> mapping,
    std::shared_ptr<const PageNotes> notes) {
  std::unique_ptr<State> state(
      new State(source, meta, mark, std::move(mapping), std::move(notes)));
  RETURN_IF_ERROR(state->CheckRoot());
  for (int i = 0; i < kTableCount; ++i) {
    ASSIGN_OR_RETURN(
        state->tables_[i],
        FindBucket(state->verifying_source_, PageId(meta.root.root),
                   TableName(static_cast<Table>(i))));
  }
  return state;
}

StatusOr<std::optional<std::string_view>> StateView::Get(
    Table table, std::string_view key) const {
  return FindValue(state_->verifying_source(), state_->table(table), key);
}

StatusOr<std::optional<std::string_view>> StateView::GetUnverified(
    Table table, std::string_view key) const {
  return FindValue(state_->source(), state_->table(table), key);
}

void StateView::GetManyUnverified(Table table,
                                  std::span<const std::string_view> keys,
                                  std::span<std::string_view> values) const {
  FindMany(state_->source(), state_->table(table), keys, values,
           state_->mapping(), ChooseReadAhead(state_->source(), keys.size()));
}

void StateView::Warm(Table table,
                     std::span<const std::string_view> keys) const {
  std::vector<std::string_view> values(keys.size());
  GetManyUnverified(table, keys, values);
}

std::unique_ptr<View::Iterator> StateView::NewIterator(Table table) const {
  return std::make_unique<Cursor>(&state_->verifying_source(),
                                  &state_->table(table));
}

std::string_view StateView::bytes() const {
  const PageSource& source = state_->source();
  return {source.at(PageId(0)), source.at(source.high_water())};
}

// A value that is on an overflow page finds no header there, or by chance one
// that leads to wrong rows. Parse keeps those within the page.
void StateView::VisitNeighbors(std::string_view value,
                               const VisitRow& visit) const {
  const PageSource& source = state_->source();
  if (value.size() > source.page_size() / 2) return;
  const PageId id((value.data() - source.at(PageId(0))) / source.page_size());
  Page page;
  const char* reason = source.CheckExtent(id);
  if (reason != nullptr ||
      !Page::Parse({source.at(id), source.page_size()}, &page, &reason) ||
      !page.is_leaf()) {
    return;
  }
  Item item;
  for (int i = 0; i < page.count() && page.Get(i, &item); ++i) {
    if (item.value.data() != value.data()) visit(item.key, item.value);
  }
}

}  // namespace strata::engine::btree
