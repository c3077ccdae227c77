#include "node/replication/shared/entry_ids.h"

#include <cstdint>
#include <future>
#include <memory>
#include <string_view>

#include "node/replication/shared/envelope.h"
#include "node/replication/shared/log_state.h"

namespace strata::node {
namespace {

uint64_t EntryId(uint64_t writer, uint64_t sequence) {
  return (writer + sequence * 0x9e3779b97f4a7c15) | 1;
}

uint64_t LastEntryId(const LogState& state) {
  return EntryId(state.last_writer(), state.last_sequence());
}

uint64_t ReadEntryId(Replication* log, LogIndex index) {
  const auto read = log->Read(index.value() - 1, 1, Duration::zero());
  if (!read.ok() || read->empty()) return 0;
  std::string_view payload;
  const auto header = DecodeEnvelope(read->front(), index, &payload);
  return header.ok() ? EntryId(header->writer, header->sequence) : 0;
}

}  // namespace

uint64_t SharedEntryIds::OfApplied(LogIndex index) const {
  const LogState& stored = follower_->stored();
  if (stored.index() == index) return LastEntryId(stored);
  // A snapshot is being installed, and only the store has its state yet.
  const auto meta = context_->deps.store->List(engine::Table::kMeta);
  if (!meta.ok()) return 0;
  const StatusOr<LogState> state = LogState::Load(*meta);
  return state.ok() && state->index() == index ? LastEntryId(*state) : 0;
}

void SharedEntryIds::ReportUpTo(LogIndex index) {
  context_->Submit(
      [follower = follower_, index] { follower->StoreUpTo(index); });
}

uint64_t SharedEntryIds::Read(LogIndex index) {
  if (index == LogIndex() || context_->closed() || reading_.exchange(true)) {
    return 0;
  }
  const auto result = std::make_shared<std::promise<uint64_t>>();
  std::future<uint64_t> id = result->get_future();
  thread_->Post([this, index, result] {
    const uint64_t found = ReadEntryId(&context_->log, index);
    reading_ = false;
    result->set_value(found);
  });
  const auto waited = id.wait_for(context_->deps.options->replication_timeout);
  return waited == std::future_status::ready ? id.get() : 0;
}

}  // namespace strata::node
