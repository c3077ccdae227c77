// Fuzzes the JSON gateway's requests. A request that it accepts is a valid
// message, and means the same after a round trip through JSON.

#include <string>
#include <vector>

#include "base/check.h"
#include "node/proto/rpc.pb.h"
#include "rpc/gateway/json_message.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::fuzz {
namespace {

Status Read(bool protojson, std::string_view text,
            google::protobuf::Message* message) {
  ASSIGN_OR_RETURN(const rpc::JsonValue value, rpc::ParseJson(text));
  return rpc::ReadJson({.protojson = protojson, .text = text}, value, message);
}

template <typename Request>
void TestRequest(bool protojson, std::string_view text) {
  Request request;
  const Status read = Read(protojson, text, &request);
  if (!read.ok()) {
    CHECK(read.code() == Code::kInvalidArgument) << read;
    return;
  }
  const StatusOr<std::string> json = rpc::WriteJson(request);
  CHECK_OK(json);
  Request again;
  CHECK_OK(Read(protojson, *json, &again));
  const std::string bytes = request.SerializeAsString();
  CHECK(again.SerializeAsString() == bytes) << *json;
  // Large responses are converted without being parsed.
  const auto direct = rpc::WriteJson(*Request::descriptor(), bytes);
  CHECK(!direct.ok() || *direct == *json) << *direct << " and " << *json;
}

// The values of a stream, and then its error.
std::vector<std::string> Split(const std::vector<std::string_view>& pieces) {
  rpc::JsonSplitter splitter(/*max_value_bytes=*/1 << 20);
  std::vector<std::string> values;
  for (size_t i = 0; i <= pieces.size(); ++i) {
    i < pieces.size() ? splitter.Feed(pieces[i]) : splitter.End();
    while (true) {
      const auto next = splitter.Next();
      if (next.ok() && !next->has_value()) break;
      // The gateway stops at the first invalid value.
      const Status valid =
          next.ok() ? rpc::ParseJson(**next).status() : next.status();
      values.push_back(valid.ok() ? **next : "error");
      if (!valid.ok()) return values;
    }
  }
  return values;
}

}  // namespace

std::vector<std::string> Samples() {
  return {
      (R"({"compare":[{"key":"YQ==","target":"MOD","result":1,"mod_revision":"7"}],)"
       R"("success":[{"requestPut":{"key":"YQ","value":"-_8=","lease":-1}}],)"
       R"("failure":[{"request_txn":{"success":[{"request_range":)"
       R"({"limit":1e2,"sort_order":"DESCEND","keys_only":true}}]}},null]})"),
      (R"({"create_request":{"key":"AA==","filters":["NOPUT",1],"watch_id":0}})"
       R"( {"cancel_request":{"watch_id":"1"}}{"progress_request":{}})"),
      R"({"name":"\u00e9\ud83d\ude00<\n\"","options":{"no_password":false}})",
      R"({"ID":"18446744073709551615","peerURLs":["http://a:1",""],"x":[1.5]})",
      "[[]] 1 null \"text\" true"};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace fuzz = strata::fuzz;
  const std::string_view text = fuzz::BytesOf(data, size);
  const std::vector<std::string> values = fuzz::Split({text});
  CHECK(values == fuzz::Split(fuzz::Pieces(text)));
  for (const std::string& value : values) {
    for (const bool protojson : {false, true}) {
      fuzz::TestRequest<etcdserverpb::TxnRequest>(protojson, value);
      fuzz::TestRequest<etcdserverpb::WatchRequest>(protojson, value);
      fuzz::TestRequest<etcdserverpb::AuthUserAddRequest>(protojson, value);
      fuzz::TestRequest<etcdserverpb::MemberUpdateRequest>(protojson, value);
    }
  }
  return 0;
}
