#pragma once

#include <string_view>
#include <vector>

#include "base/wire_fields.h"

// Descriptions of the etcd messages that are nested in Strata's own messages.
// These Fields() functions do not encode anything, because those messages are
// on hot paths and have hand-written encoders. They list only the strings and
// nested messages, so that generic code can tell which strings are keys.
namespace strata::wire {

struct EtcdHeader {};
void Fields(auto& /*io*/, EtcdHeader& /*m*/) {}

struct EtcdKeyValue {};
void Fields(auto& io, EtcdKeyValue& /*m*/) {
  io(1, "key", std::string_view(), kKey);
  io(5, "value", std::string_view(), kNoKey);
}

struct EtcdRangeRequest {};
void Fields(auto& io, EtcdRangeRequest& /*m*/) {
  io(1, "key", std::string_view(), kKey);
  io(2, "range_end", std::string_view(), kRangeEnd);
}

struct EtcdRangeResponse {};
void Fields(auto& io, EtcdRangeResponse& /*m*/) {
  io(1, "header", EtcdHeader());
  io(2, "kvs", std::vector<EtcdKeyValue>());
}

}  // namespace strata::wire
