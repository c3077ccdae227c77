#pragma once

#include <cstdint>
#include <span>

#include "engine/backend.h"
#include "engine/btree/zstd/plain_view.h"

namespace strata::engine::btree {

// Streams the state of `view` as a packed file that etcd can read: with plain
// rows, and without the catalog. Needs memory for 1 MiB and the largest row.
// The metas come first and name the last page, so a first pass over the state
// computes the layout from the recorded sizes. During that pass `sink` gets
// empty pieces, so that it can cancel by failing.
Status WritePlainImage(const PlainView& view, const Backend::Sink& sink);

// The same for the tables of any view, with `batches` applied in order. Both
// passes read all rows.
Status WriteMergedImage(const View& view, std::span<const Batch> batches,
                        uint32_t page_size, const Backend::Sink& sink);

}  // namespace strata::engine::btree
