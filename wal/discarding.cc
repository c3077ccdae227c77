#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "wal/wal.h"

namespace strata {
namespace {

class DiscardingWal final : public Wal {
 public:
  void Append(std::span<const raft::Entry>, const raft::HardState&) override {}
  void AppendEncoded(LogIndex, Term, std::string_view) override {}
  void AppendBorrowed(const raft::Entry&) override {}
  void AppendHardState(const raft::HardState&) override {}
  void AppendSnapshot(const WalSnapshot&) override {}
  uint64_t PendingBytes() const override { return 0; }
  Status Sync() override { return Status::Ok(); }
  Status Write() override { return Status::Ok(); }
  Status StartSegment() override { return Status::Ok(); }
  Status ReleaseTo(LogIndex, uint64_t) override { return Status::Ok(); }
  void ShareDisk(LogSpace*) override {}
  Stats GetStats() const override { return {}; }
  uint64_t TotalBytes() const override { return 0; }
};

}  // namespace

std::unique_ptr<Wal> Wal::Discarding() {
  return std::make_unique<DiscardingWal>();
}

}  // namespace strata
