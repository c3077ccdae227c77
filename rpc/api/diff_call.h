#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "base/wire_fields.h"
#include "rpc/api/etcd_fields.h"

// The gRPC method behind a Client's Diff; see node/proto/strata.proto. Both
// structs borrow their bytes.
namespace strata::rpc {

inline constexpr char kDiffMethod[] = "/strata.KV/Diff";

struct DiffCall {
  std::string Encode() const;
  static StatusOr<DiffCall> Decode(std::string_view bytes);

  // As in a RangeRequest.
  std::string_view key = {};
  std::string_view range_end = {};
  // As in DiffOptions.
  Revision from{};
  Revision to{};
  bool rewritten = false;
  bool serializable = false;
};

struct DiffReply {
  struct Row {
    std::string_view before = {};
    std::string_view after = {};
  };

  std::string Encode() const;
  static StatusOr<DiffReply> Decode(std::string_view bytes);

  Revision to{};  // for the next page, if the call's was 0
  std::vector<Row> rows = {};
  // The `key` of the next page; empty after the last. A page may have no rows.
  std::string_view resume = {};
};

}  // namespace strata::rpc

namespace strata::wire {

void Fields(auto& io, rpc::DiffCall& m) {
  io(1, "key", m.key, kKey);
  io(2, "range_end", m.range_end, kRangeEnd);
  io(3, "from_revision", m.from);
  io(4, "to_revision", m.to);
  io(5, "rewritten", m.rewritten);
  io(6, "serializable", m.serializable);
}

void Fields(auto& io, rpc::DiffReply::Row& m) {
  io(1, "before", Encoded{EtcdKeyValue(), &m.before});
  io(2, "after", Encoded{EtcdKeyValue(), &m.after});
}

void Fields(auto& io, rpc::DiffReply& m) {
  io(1, "to_revision", m.to);
  io(2, "rows", m.rows);
  io(3, "resume", m.resume, kKey);
}

}  // namespace strata::wire
