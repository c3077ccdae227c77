#include "node/stats/describe_request.h"

#include <google/protobuf/descriptor.h>

#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "base/text.h"
#include "node/common/message_text.h"

namespace strata::node {
namespace {

constexpr size_t kMaxBytes = 1024;
constexpr int kMaxOps = 8;

std::string KeyField(std::string_view name, std::string_view bytes) {
  return Format("{}:{} ", name, QuotedShort(bytes));
}

std::string Describe(const etcdserverpb::PutRequest& put) {
  return Format("put:<{}value_size:{} >", KeyField("key", put.key()),
                put.value().size());
}

std::string Describe(const etcdserverpb::DeleteRangeRequest& erase) {
  std::string text = "delete_range:<" + KeyField("key", erase.key());
  if (!erase.range_end().empty()) {
    text += KeyField("range_end", erase.range_end());
  }
  return text + ">";
}

template <typename Ops>
std::string DescribeOps(std::string_view name, const Ops& ops) {
  std::string text = std::string(name) + ":<";
  int described = 0;
  for (const etcdserverpb::RequestOp& op : ops) {
    if (++described > kMaxOps) {
      return Format("{}{} more >", text, ops.size() - kMaxOps);
    }
    if (op.has_request_put()) {
      text += Describe(op.request_put());
    } else if (op.has_request_delete_range()) {
      text += Describe(op.request_delete_range());
    } else if (op.has_request_range()) {
      text += "range:<" + DescribeRange(op.request_range()) + ">";
    } else {
      text += "txn";
    }
    text += " ";
  }
  return text + ">";
}

std::string Describe(const etcdserverpb::TxnRequest& txn) {
  return Format("txn:<compares:{} {} {} >", txn.compare_size(),
                DescribeOps("success", txn.success()),
                DescribeOps("failure", txn.failure()));
}

std::string Describe(const etcdserverpb::RequestHeader& header) {
  std::string text = Format("header:<ID:{} ", header.id());
  if (!header.username().empty()) {
    text += KeyField("username", header.username());
  }
  return text + "> ";
}

// "auth_user_add", for a request about users and roles.
std::string_view AuthKind(const etcdserverpb::InternalRaftRequest& request) {
  std::vector<const google::protobuf::FieldDescriptor*> fields;
  request.GetReflection()->ListFields(request, &fields);
  for (const auto* const field : fields) {
    const std::string_view name = field->name();
    if (name.starts_with("auth")) return name;
  }
  return {};
}

}  // namespace

std::string DescribeRange(const etcdserverpb::RangeRequest& request) {
  std::string text = KeyField("key", request.key());
  if (!request.range_end().empty()) {
    text += KeyField("range_end", request.range_end());
  }
  if (request.limit() != 0) {
    text += Format("limit:{} ", request.limit());
  }
  if (request.revision() != 0) {
    text += Format("revision:{} ", request.revision());
  }
  if (request.count_only()) text += "count_only:true ";
  return text;
}

std::string DescribeBatch(const etcdserverpb::InternalRaftRequest& request,
                          uint64_t operations) {
  return Format("{}txn:<compares:0 success:<{} operations > failure:<> >",
                Describe(request.header()), operations);
}

std::string DescribeRequest(const etcdserverpb::InternalRaftRequest& request) {
  std::string text = Describe(request.header());
  if (request.has_put()) {
    text += Describe(request.put());
  } else if (request.has_delete_range()) {
    text += Describe(request.delete_range());
  } else if (request.has_txn()) {
    text += Describe(request.txn());
  } else if (const std::string_view kind = AuthKind(request); !kind.empty()) {
    text += kind;  // no password, no token
  } else {
    text += MessageText(request);
  }
  if (text.size() > kMaxBytes) text.replace(kMaxBytes, text.npos, "...");
  return text;
}

}  // namespace strata::node
