#include <memory>

#include "client/store/download.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/keys/requests.h"
#include "cmd/history/point.h"

namespace strata::ctl {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;

// Merges all parts into one response.
StatusOr<RangeResponse> GetStream(Context& context,
                                  const RangeRequest& request) {
  ASSIGN_OR_RETURN(client::Channel* const channel, context.channel());
  RangeResponse whole;
  const Status read = client::ReadStream(
      channel, "/etcdserverpb.KV/RangeStream", request.SerializeAsString(),
      {.timeout = context.client.call_timeout}, context.stream_timeout,
      [&whole](std::string_view bytes) {
        etcdserverpb::RangeStreamResponse part;
        if (!part.ParseFromArray(bytes.data(),
                                 static_cast<int>(bytes.size()))) {
          return DataLossError("cannot decode a part of the response");
        }
        whole.MergeFrom(part.range_response());
        return Status::Ok();
      });
  if (!read.ok()) return AsEtcdctl(read);
  return whole;
}

Status SetRevisionAt(Context& context, const history::Point& at,
                     RangeRequest* request) {
  ASSIGN_OR_RETURN(const Db* const db, context.db());
  const StatusOr<Revision> revision =
      history::ResolvePoint(*db, at, request->key());
  if (revision.ok()) request->set_revision(revision->value());
  return AsEtcdctl(revision.status());
}

line::Outcome Get(Context& context, const GetOptions& options,
                  const history::Point& at) {
  RangeRequest request;
  line::Outcome wrong = MakeGet(options, context.arguments, &request);
  if (wrong.exit_code() != 0) return wrong;
  const Format format = context.output->options().format;
  if (options.count_only && format == Format::kSimple) {
    return line::Outcome::BadArguments(
        "--count-only is only for `--write-out=fields`");
  }
  if (options.print_value_only) {
    if (format != Format::kSimple) {
      return line::Outcome::BadArguments(
          "print-value-only is only for `--write-out=simple`");
    }
    context.output->PrintValuesOnly();
  }
  if (at.given()) {
    if (options.revision != 0) {
      return line::Outcome::BadArguments("pass either --at or --rev");
    }
    RETURN_IF_ERROR(SetRevisionAt(context, at, &request));
  }
  const auto answer =
      options.stream ? GetStream(context, request)
                     : Call<RangeResponse>(context, "/etcdserverpb.KV/Range",
                                           request, {.is_read = true});
  if (!answer.ok()) return answer.status();
  return context.output->Get(*answer);
}

}  // namespace

void AddGet(Command* root) {
  const auto options = std::make_shared<GetOptions>();
  Command* const get = root->Add(
      "get <key> [range_end]", "Gets the key or a range of keys", Group::kKeys);
  AddGetFlags(options.get(), &get->flags);
  const auto at = std::make_shared<history::Point>();
  history::AddPointFlag("at", at.get(), "Read at this time or revision",
                        &get->flags);
  get->notes =
      "Examples\n"
      "  get /config --prefix --keys-only\n"
      "  get a c                             keys in the range [a, c)\n"
      "  get counter --at '2026-03-01 14:00'\n"
      "  get counter --rev 1200 -w json";
  get->run = [options, at](Context& context) {
    return Get(context, *options, *at);
  };
}

}  // namespace strata::ctl
