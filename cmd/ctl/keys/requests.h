#pragma once

#include <cstdint>
#include <istream>
#include <string>
#include <vector>

#include "base/cli/outcome.h"
#include "base/strings.h"
#include "cmd/ctl/line.h"
#include "node/proto/rpc.pb.h"

// Builds the requests of get, put and del, as commands and as lines of a
// transaction.
namespace strata::ctl {

struct GetOptions {
  std::string consistency = "l";
  std::string order = {};
  std::string sort_by = {};
  int64_t limit = 0;
  int64_t revision = 0;
  int64_t min_create_revision = 0;
  int64_t max_create_revision = 0;
  int64_t min_mod_revision = 0;
  int64_t max_mod_revision = 0;
  bool prefix = false;
  bool from_key = false;
  bool keys_only = false;
  bool count_only = false;
  bool print_value_only = false;
  bool stream = false;
};

struct PutOptions {
  std::string lease = "0";
  bool prev_kv = false;
  bool ignore_value = false;
  bool ignore_lease = false;
  Duration ttl{};  // 0: none
  std::string by = {};
};

struct DelOptions {
  bool prefix = false;
  bool from_key = false;
  bool prev_kv = false;
  bool range = false;
  std::string by = {};
};

// The options outlive the flags.
void AddGetFlags(GetOptions* options, Flags* flags);
void AddPutFlags(PutOptions* options, Flags* flags);
void AddDelFlags(DelOptions* options, Flags* flags);

// Fill `request` from the options and arguments, or return a usage error.
line::Outcome MakeGet(const GetOptions& options,
                      const std::vector<std::string>& arguments,
                      etcdserverpb::RangeRequest* request);
// If the value is not among the arguments, it is read from `in`, unless that is
// null.
line::Outcome MakePut(const PutOptions& options,
                      const std::vector<std::string>& arguments,
                      std::istream* in, etcdserverpb::PutRequest* request);
line::Outcome MakeDel(const DelOptions& options,
                      const std::vector<std::string>& arguments,
                      etcdserverpb::DeleteRangeRequest* request);

// Sets key and range_end for all keys that begin with `key`, or that are not
// before it.
template <typename Request>
void SetPrefix(const std::string& key, Request* request) {
  const std::string all(1, '\0');
  request->set_key(key.empty() ? all : key);
  request->set_range_end(PrefixEnd(key));
}
template <typename Request>
void SetFromKey(const std::string& key, Request* request) {
  const std::string all(1, '\0');
  request->set_key(key.empty() ? all : key);
  request->set_range_end(all);
}

}  // namespace strata::ctl
