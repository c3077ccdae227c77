#include "server/archive_methods.h"

#include <chrono>
#include <string>
#include <utility>

#include "base/format.h"
#include "base/text.h"
#include "base/wire.h"
#include "extras/archive/standby/status_field.h"
#include "node/common/base_call.h"

namespace strata::server {
namespace {

// Returns encoded fields of StatusResponse.
std::string ArchiveProblems(const node::ArchiveStats& stats) {
  std::string fields;
  const auto add = [&fields](const std::string& text) {
    wire::AppendBytes(&fields, archive::kArchiveErrorField, ToUtf8(text));
  };
  if (stats.failing || stats.broken) {
    add(Format(
        "archiving fails: lag {}; {}",
        DurationText(std::chrono::round<std::chrono::milliseconds>(stats.lag)),
        stats.error.message()));
  }
  if (stats.failing && stats.broken) {
    add("the archive is broken, and needs a new base");
  }
  if (stats.verify_failed)
    add("the last `stratautl archive verify` has failed");
  if (!stats.replaced.ok()) add(stats.replaced.message());
  return fields;
}

void AddArchiveProblems(const archive::Service* service,
                        rpc::UnaryMethod* status) {
  status->call = [service, call = std::move(status->call)](
                     const node::Credentials& credentials,
                     std::string_view request, google::protobuf::Arena* arena,
                     rpc::Reply reply) {
    call(credentials, request, arena,
         [fields = ArchiveProblems(service->Stats()),
          reply = std::move(reply)](StatusOr<std::string> response) {
           if (response.ok()) *response += fields;
           reply(std::move(response));
         });
  };
}

StatusOr<std::string> ServeTakeBase(archive::Service* service, node::Node* node,
                                    const node::Credentials& credentials,
                                    std::string_view bytes) {
  RETURN_IF_ERROR(node->auth()->CheckRoot(credentials));
  ASSIGN_OR_RETURN(const auto request, node::BaseCall::Decode(bytes));
  ASSIGN_OR_RETURN(const auto response, service->RequestBase(request.ticket));
  return response.Encode();
}

}  // namespace

void AddArchiveMethods(archive::Service* service, node::Node* node,
                       std::vector<rpc::UnaryMethod>* methods) {
  for (rpc::UnaryMethod& method : *methods) {
    if (method.path == "/etcdserverpb.Maintenance/Status") {
      AddArchiveProblems(service, &method);
    }
  }
  const auto call = [service, node](const node::Credentials& credentials,
                                    std::string_view bytes,
                                    google::protobuf::Arena*,
                                    const rpc::Reply& reply) {
    reply(ServeTakeBase(service, node, credentials, bytes));
  };
  methods->push_back({.path = node::kTakeBaseMethod, .call = call});
}

}  // namespace strata::server
