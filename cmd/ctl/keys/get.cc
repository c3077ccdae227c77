#include <memory>

#include "base/format.h"
#include "base/text.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/keys/hints.h"
#include "cmd/ctl/keys/past_source.h"
#include "cmd/ctl/keys/requests.h"
#include "cmd/history/coverage.h"
#include "cmd/history/object_flags.h"
#include "cmd/history/point.h"
#include "cmd/history/suggest.h"
#include "engine/errors.h"
#include "extras/readable/manifest.h"
#include "library/client/download.h"
#include "library/db/key_intervals.h"
#include "node/state/convert.h"
#include "strata/sources.h"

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

StatusOr<RangeResponse> GetWhole(Context& context,
                                 const RangeRequest& request) {
  return Call<RangeResponse>(context, "/etcdserverpb.KV/Range", request);
}

StatusOr<RangeResponse> GetFromView(const ReadView& view,
                                    const RangeRequest& request) {
  const StatusOr<RangeResult> result = view.Range(node::FromProto(request));
  RETURN_IF_ERROR(AsEtcdctl(history::ShowingHint(result.status())));
  RangeResponse response;
  response.set_count(result->count);
  response.set_more(result->more);
  for (const std::string_view kv : result->kvs) {
    if (!response.add_kvs()->ParseFromArray(kv.data(),
                                            static_cast<int>(kv.size()))) {
      return DataLossError("cannot decode a key of the response");
    }
  }
  return response;
}

// Lists the keys that a view has left out. A script must not take its output
// for the whole range, so that is an error.
Status ReportGaps(Context& context, const Db& db, const RangeRequest& request,
                  Revision revision) {
  if (request.range_end().empty()) return Status::Ok();
  context.out->flush();
  bool partial = false;
  const auto note = [&](const HistoryGap& gap) {
    partial = true;
    *context.err << "Note: " << gap.ToString() << "\n";
    return Status::Ok();
  };
  const KeyRange range = {request.key(), request.range_end()};
  RETURN_IF_ERROR(AsEtcdctl(history::ForEachPart(
      history::GapsAt(db, revision), KeyBounds::Of(range), nullptr, note)));
  if (!partial) return Status::Ok();
  return errors::Compacted().WithMessage(
      Format("the result is incomplete: for the keys in the notes, revision {} "
             "has been compacted",
             revision));
}

// Prints a note if the request's keys did not exist at `revision`, where 0
// means the current revision.
void NoteEmptyGet(Context& context, const RangeRequest& request,
                  const RangeResponse& response, int64_t revision) {
  if (response.count() > 0 || response.kvs_size() > 0) return;
  context.out->flush();
  // Looking for similar keys takes linearizable reads. Skip that for a
  // serializable get, which may be meant for a cluster that has no quorum.
  const bool looks_up =
      !PastSource::IsArchive(context) && !request.serializable();
  history::NoteNoKey(
      looks_up ? DbForHints(context) : nullptr,
      KeyBounds::Of(KeyRange{request.key(), request.range_end()}),
      history::AtRevisionText(revision), context.err);
}

// A stream may be too large for one response, so its keys are filtered here.
StatusOr<RangeResponse> GetLiveStream(Context& context,
                                      const RangeRequest& request,
                                      Timestamp time) {
  ASSIGN_OR_RETURN(RangeResponse response, GetStream(context, request));
  ASSIGN_OR_RETURN(const Db* const db, context.db());
  ASSIGN_OR_RETURN(const ReadView view,
                   db->NewView(Revision(request.revision())));
  std::vector<std::string_view> keys;
  for (const auto& kv : response.kvs()) keys.push_back(kv.key());
  ASSIGN_OR_RETURN(const auto deadlines, view.GetDeadlines(keys));
  int kept = 0;
  for (int i = 0; i < response.kvs_size(); ++i) {
    if (deadlines[i] && *deadlines[i] <= time) continue;
    response.mutable_kvs()->SwapElements(kept++, i);
  }
  response.set_count(response.count() - (response.kvs_size() - kept));
  response.mutable_kvs()->DeleteSubrange(kept, response.kvs_size() - kept);
  return response;
}

// etcd's calls neither leave out the keys that had expired at a time, nor read
// kept history. A view does both.
Status PrintAt(Context& context, const history::Point& at, bool stream,
               RangeRequest request) {
  ASSIGN_OR_RETURN(const Db* const db, context.db());
  const std::string_view key = request.key();
  const StatusOr<ReadView> view =
      history::ViewAt(*db, at, {key, request.range_end()});
  RETURN_IF_ERROR(AsEtcdctl(view.status()));
  request.set_revision(view->revision().value());
  bool may_expire = false;
  if (at.time) {
    const auto any = view->source()->ReadDeadlines({&key, 1});
    may_expire = !any.ok() || !any->empty();  // the first key may be in a gap
  }
  if (!may_expire ||
      (stream && request.limit() == 0 && !request.count_only())) {
    auto recent = may_expire ? GetLiveStream(context, request, *at.time)
                  : stream   ? GetStream(context, request)
                             : GetWhole(context, request);
    if (recent.ok()) {
      RETURN_IF_ERROR(context.output->Get(*recent));
      NoteEmptyGet(context, request, *recent, request.revision());
      return Status::Ok();
    }
    if (recent.status().reason() != Reason::kCompacted) return recent.status();
  }
  ASSIGN_OR_RETURN(RangeResponse response, GetFromView(*view, request));
  RangeRequest for_header;
  for_header.set_key(request.key());
  for_header.set_count_only(true);
  ASSIGN_OR_RETURN(const RangeResponse now, GetWhole(context, for_header));
  *response.mutable_header() = now.header();
  RETURN_IF_ERROR(context.output->Get(response));
  RETURN_IF_ERROR(ReportGaps(context, *db, request, view->revision()));
  NoteEmptyGet(context, request, response, request.revision());
  return Status::Ok();
}

Status PrintArchived(Context& context, const Db& db, history::Point at,
                     const RangeRequest& request) {
  if (!at.given()) at.revision = Revision(request.revision());
  ASSIGN_OR_RETURN(
      const ReadView view,
      history::ViewAt(db, at, {request.key(), request.range_end()}));
  ASSIGN_OR_RETURN(RangeResponse response, GetFromView(view, request));
  response.mutable_header()->set_revision(db.revision().value());
  RETURN_IF_ERROR(context.output->Get(response));
  RETURN_IF_ERROR(ReportGaps(context, db, request, view.revision()));
  NoteEmptyGet(context, request, response, view.revision().value());
  return Status::Ok();
}

line::Outcome Get(Context& context, const GetOptions& options,
                  const history::Point& at, const PastSource& source) {
  RangeRequest request;
  line::Outcome wrong = MakeGet(options, context.arguments, &request);
  if (wrong.exit_code() != 0) return wrong;
  const OutputFormat format = context.output->options().format;
  if (options.count_only && format == OutputFormat::kSimple) {
    return line::Outcome::BadArguments(
        "--count-only is only for `--write-out=fields`");
  }
  if (options.print_value_only) {
    if (format != OutputFormat::kSimple) {
      return line::Outcome::BadArguments(
          "print-value-only is only for `--write-out=simple`");
    }
    context.output->PrintValuesOnly();
  }
  if (at.given() && options.revision != 0) {
    return line::Outcome::BadArguments("pass either --at or --rev");
  }
  if (PastSource::IsArchive(context)) {
    return source.Read(context, [&](const Db* db, const auto& /*interrupted*/) {
      return PrintArchived(context, *db, at, request);
    });
  }
  if (at.given()) return PrintAt(context, at, options.stream, request);
  const auto answer =
      options.stream ? GetStream(context, request) : GetWhole(context, request);
  if (!answer.ok()) return answer.status();
  RETURN_IF_ERROR(context.output->Get(*answer));
  if (IsReadByPerson(context))
    NoteEmptyGet(context, request, *answer, request.revision());
  return {};
}

struct GetObjectFlags {
  history::ObjectFlags objects = {};
  bool manifest = false;
};

StatusOr<std::string> ReadManifest(Context& context, Db* db,
                                   const std::string& key,
                                   const history::Point& at) {
  ASSIGN_OR_RETURN(const ReadView view, history::ViewAt(*db, at, {.key = key}));
  const auto found = view.Get(key);
  RETURN_IF_ERROR(history::ShowingHint(found.status()));
  if (!*found) {
    return NotFoundError(
        Format("{} did not exist at revision {}; `history` lists its revisions "
               "for --at",
               Quoted(key), view.revision()));
  }
  const auto manifest = readable::ManifestOf((**found)->value);
  RETURN_IF_ERROR(manifest.status().WithContext(
      Format("cannot print {} as a manifest", Quoted(key))));
  for (const std::string& field : manifest->omitted)
    *context.err << "Warning: the manifest lacks the field " << field
                 << ", which is newer than this build\n";
  return manifest->yaml;
}

// Prints the manifests of all the named objects or of none, because `kubectl
// apply` at the end of a pipe does not see this command's exit status.
Status PrintManifests(Context& context, Db* db,
                      const history::ObjectFlags& objects,
                      const std::vector<std::string>& names,
                      const history::Point& at) {
  std::string documents;
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(const std::string key, objects.KeyOf(db, name));
    ASSIGN_OR_RETURN(const std::string yaml,
                     ReadManifest(context, db, key, at));
    documents.append(documents.empty() ? "" : "---\n").append(yaml);
  }
  *context.out << documents;
  return Status::Ok();
}

line::Outcome GetManifest(Context& context, const history::ObjectFlags& objects,
                          const GetOptions& options, history::Point at,
                          const PastSource& source) {
  const Flags& flags = context.command->flags;
  const auto names = objects.Names(context.arguments);
  if (!names.ok()) return line::Outcome::BadArguments(names.status().message());
  if (names->empty() || (names->size() > 1 && !objects.given()) ||
      flags.Given("prefix") || flags.Given("from-key") ||
      context.output->options().format != OutputFormat::kSimple)
    return line::Outcome::BadArguments(
        "a manifest needs one key, or KIND NAME or KIND/NAME after --namespace "
        "or --kubernetes, and is only for -w simple");
  if (!at.given()) at.revision = Revision(options.revision);
  return source.Read(context, [&](Db* db, const auto& /*interrupted*/) {
    return PrintManifests(context, db, objects, *names, at);
  });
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
  const auto object = std::make_shared<GetObjectFlags>();
  get->flags.Add(
      "manifest", &object->manifest,
      "Print a Kubernetes object for kubectl apply; the next two imply it");
  object->objects.AddTo(&get->flags);
  const auto source = std::make_shared<PastSource>();
  source->AddFlags(&get->flags);
  get->notes =
      "Examples\n"
      "  get --prefix /config --keys-only\n"
      "  get a c                             keys in the range [a, c)\n"
      "  get counter --at '2026-03-01 14:00'\n"
      "  get -n shop deployment web --at 1h\n"
      "  get counter --rev 1200 -w json";
  get->run = [options, at, object, source](Context& context) {
    if (object->manifest || object->objects.given())
      return GetManifest(context, object->objects, *options, *at, *source);
    return Get(context, *options, *at, *source);
  };
}

}  // namespace strata::ctl
