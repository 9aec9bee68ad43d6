// The public client. Each method delegates to the module of its subject.

import { checkArguments } from "./arguments/schemas.js";
import { getAvailability, type Availability, type AvailabilityQuery } from "./availability.js";
import * as bundles from "./bundles.js";
import { Calls } from "./calls.js";
import { buildBatch } from "./commands/build.js";
import { openTrip } from "./commands/open-trip.js";
import type * as api from "./commands/types.js";
import { listDepartures, type Departure, type DepartureFilter } from "./departures.js";
import { Dispatcher } from "./dispatcher.js";
import { enquire, type EnquiryQuery, type EnquiryResult } from "./enquiries.js";
import { exchange, holdExchange, type ExchangeRequest } from "./exchanges.js";
import { Consumer, type GroupOptions } from "./feed/consumer.js";
import * as groups from "./feed/groups.js";
import { readFeed, type FeedBatch, type FeedQuery, type FeedStart } from "./feed/read.js";
import { FeedTail, tailFeed, type TailOptions } from "./feed/tail.js";
import { HoldGuard, holdGuarded, type GuardOptions } from "./guard.js";
import { parsedLayout } from "./layout/upload.js";
import { loadBookings, type LoadBookingsRequest, type LoadResult } from "./loading.js";
import * as manage from "./management.js";
import { manifest, type Manifest, type ManifestQuery } from "./manifest.js";
import type { Layout } from "./model/definition.js";
import type { Block, Hold, SeatExplanation, Trip, TripSummary } from "./model/state.js";
import { mapNames, type NameMapping, type NamesQuery } from "./names.js";
import type { CallOptions, ClientOptions } from "./options.js";
import { previewUpdate, type UpdatePreview } from "./plan.js";
import * as queries from "./queries.js";
import { rebook, type Rebooked, type RebookRequest } from "./rebooking.js";
import * as seasons from "./seasons.js";
import type { SubscriptionOptions } from "./subscription.js";
import * as waitlist from "./waitlist.js";
import { Watch, type WatchOptions, type WatchQuery } from "./watch.js";

/**
 * A client for one cluster. Create one per process: it finds leaders, pipelines concurrent calls
 * and retries with the same id. While idle, it does not keep the process alive.
 */
export class Client implements AsyncDisposable {
  readonly #dispatcher: Dispatcher;
  readonly #calls: Calls;

  private constructor(dispatcher: Dispatcher) {
    this.#dispatcher = dispatcher;
    this.#calls = new Calls(dispatcher);
  }

  /**
   * Connects through any of `endpoints` and discovers the remaining nodes. One reachable node or
   * load balancer is enough. A string may list several endpoints, separated by commas.
   */
  static async connect(
    endpoints: string | readonly string[],
    options: ClientOptions = {},
  ): Promise<Client> {
    checkArguments({ ...options }, "connect", options);
    return new Client(await Dispatcher.connect(endpoints, options));
  }

  get clusterId(): string {
    return this.#dispatcher.topology.clusterId;
  }

  get shardCount(): number {
    return this.#dispatcher.topology.shardCount;
  }

  shardOf(tripId: string): number {
    return this.#dispatcher.shardOf(tripId);
  }

  /** The cluster's history id: 0 at first, and greater after each restore or unsafe recovery. */
  async history(): Promise<bigint> {
    return this.#dispatcher.history();
  }

  /** Holds specific seats atomically. */
  hold(request: api.HoldRequest, options?: CallOptions): Promise<api.Held> {
    return this.#calls.execute("hold", request, options);
  }

  /** Holds seats chosen by the server. */
  holdBest(request: api.HoldBestRequest, options?: CallOptions): Promise<api.Held> {
    return this.#calls.execute("holdBest", request, options);
  }

  /** Holds places in a general-admission zone. */
  holdQuantity(request: api.HoldQuantityRequest, options?: CallOptions): Promise<api.Held> {
    return this.#calls.execute("holdQuantity", request, options);
  }

  /** Sets a hold's TTL. */
  extend(request: api.ExtendRequest, options?: CallOptions): Promise<api.Extended> {
    return this.#calls.execute("extend", request, options);
  }

  /** Keeps a hold from expiring until the payment window ends. Call it before charging. */
  beginPayment(request: api.BeginPaymentRequest, options?: CallOptions): Promise<api.PaymentBegun> {
    return this.#calls.execute("beginPayment", request, options);
  }

  /**
   * Turns a hold into a booking. Identical confirms count as one command, even from different
   * processes. `HOLD_CONFIRMED` means that the booking stands, so do not refund on that code.
   */
  confirm(request: api.ConfirmRequest, options?: CallOptions): Promise<api.Confirmed> {
    return this.#calls.execute("confirm", request, options);
  }

  /** Releases a hold and frees its seats. */
  release(request: api.ChangesHold, options?: CallOptions): Promise<api.HoldResult> {
    return this.#calls.execute("release", request, options);
  }

  /** Cancels a booking, or the `seats` or `quantity` that the caller selects. */
  cancel(request: api.CancelRequest, options?: CallOptions): Promise<api.Reduced> {
    return this.#calls.execute("cancel", request, options);
  }

  /** Atomically exchanges seats of a hold or booking. */
  swap(request: api.SwapRequest, options?: CallOptions): Promise<api.Swapped> {
    return this.#calls.execute("swap", request, options);
  }

  /** Withdraws free places from sale. */
  block(request: api.BlockRequest, options?: CallOptions): Promise<api.Blocked> {
    return this.#calls.execute("block", request, options);
  }

  /** Puts blocked places back on sale. */
  unblock(request: api.UnblockRequest, options?: CallOptions): Promise<api.Reduced> {
    return this.#calls.execute("unblock", request, options);
  }

  /** Pauses, resumes or closes the sale of a trip. */
  setSale(request: api.SetSaleRequest, options?: CallOptions): Promise<api.Done> {
    return this.#calls.execute("setSale", request, options);
  }

  /** Executes several commands on one trip atomically. */
  async batch<const List extends readonly api.BatchCommand[]>(
    request: api.BatchRequest<List>,
    options?: CallOptions,
  ): Promise<api.Batched<List>> {
    this.#calls.check("batch", request, options);
    return this.#dispatcher.execute(buildBatch(request), options);
  }

  /**
   * Holds specific seats and returns a guard for `await using`. After an abort, the hold is
   * released in the background. So it is after `UnknownOutcomeError`, unless you chose the `holdId`
   * or send it again.
   */
  async holdGuarded(
    request: api.HoldRequest,
    options: GuardOptions & CallOptions = {},
  ): Promise<HoldGuard> {
    this.#calls.check("hold", request, options);
    return holdGuarded(this.#dispatcher, request, options);
  }

  /** Holds specific seats while `body` runs, and then releases them unless payment began. */
  async withHold<T>(
    request: api.HoldRequest,
    body: (guard: HoldGuard) => T | Promise<T>,
    options?: GuardOptions & CallOptions,
  ): Promise<T> {
    await using guard = await this.holdGuarded(request, options);
    return await body(guard);
  }

  /** Wraps an existing hold of any kind in a guard. End it before you await `close`. */
  guard(held: api.Held, options: GuardOptions = {}): HoldGuard {
    this.#calls.check("guard", held, options);
    return new HoldGuard(this.#dispatcher, held, options);
  }

  /** Opens a trip for sale. Repeating an identical request returns the original result. */
  openTrip(request: api.OpenTripRequest, options?: CallOptions): Promise<api.Opened> {
    return this.#calls.run("openTrip", openTrip, request, options);
  }

  /** Atomically changes a trip or moves it to another layout, and keeps its bookings. */
  updateTrip(request: manage.UpdateTripRequest, options?: CallOptions): Promise<manage.Receipt> {
    return this.#calls.run("updateTrip", manage.updateTrip, request, options);
  }

  /** Returns everything that an update would do to the bookings, without changing the trip. */
  previewUpdate(update: manage.TripUpdate, options?: CallOptions): Promise<UpdatePreview> {
    return this.#calls.run("previewUpdate", previewUpdate, update, options);
  }

  /** Has a node read a layout file, and returns its fields and `warnings`. Changes nothing. */
  readLayout(layout: Layout, options?: CallOptions): Promise<Layout> {
    return this.#calls.run("layout", parsedLayout, layout, options);
  }

  /** Cancels a trip, and its bookings unless `displace` is set. The trip stays readable. */
  cancelTrip(request: manage.CancelTripRequest, options?: CallOptions): Promise<manage.Receipt> {
    return this.#calls.run("cancelTrip", manage.cancelTrip, request, options);
  }

  /** Deletes or archives a trip. Its id can then be opened again. */
  deleteTrip(request: manage.DeleteTripRequest, options?: CallOptions): Promise<manage.Receipt> {
    return this.#calls.run("deleteTrip", manage.deleteTrip, request, options);
  }

  /** Creates, replaces or removes a sales channel. */
  setChannel(request: manage.SetChannelRequest, options?: CallOptions): Promise<manage.Receipt> {
    return this.#calls.run("setChannel", manage.setChannel, request, options);
  }

  /** Creates, changes or removes a fare class, also during the sale. */
  setClass(request: manage.SetClassRequest, options?: CallOptions): Promise<manage.Receipt> {
    return this.#calls.run("setClass", manage.setClass, request, options);
  }

  /** Changes several fare classes, all or none. */
  setClasses(request: manage.SetClassesRequest, options?: CallOptions): Promise<manage.Receipt> {
    return this.#calls.run("setClasses", manage.setClasses, request, options);
  }

  /** Books given places at once. Each has its own result. After any error, call it again. */
  loadBookings(request: LoadBookingsRequest, options?: CallOptions): Promise<LoadResult[]> {
    return this.#calls.run("loadBookings", loadBookings, request, options);
  }

  /** Gives a booking to another buyer. */
  transfer(request: manage.TransferRequest, options?: CallOptions): Promise<manage.Transferred> {
    return this.#calls.run("transfer", manage.transfer, request, options);
  }

  /**
   * Adds a party to a trip's waitlist, or holds its places at once if they are free. The zone may
   * be general admission, and `ttlMs` counts from the offer.
   */
  joinWaitlist(request: api.HoldBestRequest, options?: CallOptions): Promise<waitlist.Joined> {
    return this.#calls.run("joinWaitlist", waitlist.joinWaitlist, request, options);
  }

  /** Removes an entry. If it has an offer by then, that is released and `ended` is 1. */
  leaveWaitlist(request: api.HoldCommand, options?: CallOptions): Promise<manage.Receipt> {
    return this.#calls.run("leaveWaitlist", waitlist.leaveWaitlist, request, options);
  }

  /** Returns an entry or its offer. Fails with `UNKNOWN_HOLD` if it ended without an offer. */
  waitlistStatus(entry: api.HoldRef, options?: CallOptions): Promise<waitlist.WaitlistStatus> {
    return this.#calls.run("waitlistStatus", waitlist.waitlistStatus, entry, options);
  }

  /** Lists a trip's waiting entries, first in line first. */
  listWaitlist(
    filter: waitlist.WaitlistFilter,
    options?: CallOptions,
  ): AsyncIterableIterator<waitlist.WaitlistEntry> {
    return this.#calls.list("listWaitlist", waitlist.listWaitlist, filter, options);
  }

  /** Holds places on up to 64 trips, all or none. */
  holdBundle(
    request: bundles.HoldBundleRequest,
    options?: CallOptions,
  ): Promise<bundles.HeldBundle> {
    return this.#calls.run("holdBundle", bundles.holdBundle, request, options);
  }

  /** Sets the TTL of every part. */
  extendBundle(
    request: bundles.ExtendBundleRequest,
    options?: CallOptions,
  ): Promise<bundles.Bundle> {
    return this.#calls.run("extendBundle", bundles.extendBundle, request, options);
  }

  /** Keeps every part from expiring until the payment window ends. Call it before charging. */
  beginBundlePayment(
    request: bundles.BeginBundlePaymentRequest,
    options?: CallOptions,
  ): Promise<bundles.Bundle> {
    return this.#calls.run("beginBundlePayment", bundles.beginBundlePayment, request, options);
  }

  /** Confirms every part or none. A refusal is final, and releases the bundle. */
  confirmBundle(
    request: bundles.ConfirmBundleRequest,
    options?: CallOptions,
  ): Promise<bundles.Bundle> {
    return this.#calls.run("confirmBundle", bundles.confirmBundle, request, options);
  }

  /** Releases every part of a bundle that is not confirmed. */
  releaseBundle(bundle: bundles.BundleRef, options?: CallOptions): Promise<bundles.Bundle> {
    return this.#calls.run("releaseBundle", bundles.releaseBundle, bundle, options);
  }

  /** Cancels the remaining parts of a confirmed bundle. Retry it until it succeeds. */
  cancelBundle(bundle: bundles.BundleRef, options?: CallOptions): Promise<bundles.Bundle> {
    return this.#calls.run("cancelBundle", bundles.cancelBundle, bundle, options);
  }

  /** Returns a bundle and its parts. */
  getBundle(bundle: bundles.BundleRef, options?: CallOptions): Promise<bundles.Bundle> {
    return this.#calls.run("getBundle", bundles.getBundle, bundle, options);
  }

  /** Holds a bundle whose confirm also cancels bookings. Until then, those stay valid. */
  holdExchange(request: ExchangeRequest, options?: CallOptions): Promise<bundles.HeldBundle> {
    return this.#calls.run("holdExchange", holdExchange, request, options);
  }

  /** `holdExchange` and `confirmBundle` in one call, for a change that needs no payment. */
  exchange(request: ExchangeRequest, options?: CallOptions): Promise<bundles.HeldBundle> {
    return this.#calls.run("exchange", exchange, request, options);
  }

  /**
   * Exchanges a trip's displaced bookings for places on other trips. Check each booking's `left`.
   * After any error, call it again. It has at least 60 s, unless the call has a `deadlineMs`.
   */
  rebook(request: RebookRequest, options?: CallOptions): Promise<Rebooked> {
    return this.#calls.run("rebook", rebook, request, options);
  }

  /** Creates or replaces a season. Its tickets are not affected. */
  setSeason(season: seasons.Season, options?: CallOptions): Promise<void> {
    return this.#calls.run("setSeason", seasons.setSeason, season, options);
  }

  /**
   * Adds a date to a season, and books the places of its confirmed tickets on that date. Check
   * `unserved` in the result. After any error, call it again.
   */
  addSeasonTrip(
    date: { name: string; tripId: string },
    options?: CallOptions,
  ): Promise<seasons.AddedSeasonTrip> {
    return this.#calls.run("addSeasonTrip", seasons.addSeasonTrip, date, options);
  }

  /** Removes a season, but not its trips or tickets. Succeeds if there is none. */
  deleteSeason(season: { name: string }, options?: CallOptions): Promise<void> {
    return this.#calls.run("deleteSeason", seasons.deleteSeason, season, options);
  }

  /** Returns a season and the places that are free on all its trips. */
  getSeason(
    query: seasons.SeasonQuery,
    options?: CallOptions,
  ): Promise<seasons.SeasonAvailability> {
    return this.#calls.run("getSeason", seasons.getSeason, query, options);
  }

  /** Holds the same places on all trips of a season, as one bundle. */
  holdSeason(
    request: seasons.HoldSeasonRequest,
    options?: CallOptions,
  ): Promise<bundles.HeldBundle> {
    return this.#calls.run("holdSeason", seasons.holdSeason, request, options);
  }

  /** Lists seasons by name. Each page is read when it is needed. */
  listSeasons(
    filter: { prefix?: string } = {},
    options?: CallOptions,
  ): AsyncIterableIterator<seasons.Season> {
    return this.#calls.list("listSeasons", seasons.listSeasons, filter, options);
  }

  /** Returns a trip, its totals and optionally its seats. Linearizable by default. */
  getTrip(query: queries.TripQuery, options?: queries.ReadOptions): Promise<Trip> {
    return this.#calls.run("getTrip", queries.getTrip, query, options);
  }

  /** Counts the places that a hold with these fields can get. */
  getAvailability(query: AvailabilityQuery, options?: CallOptions): Promise<Availability> {
    return this.#calls.run("getAvailability", getAvailability, query, options);
  }

  /** Counts the free places of up to 256 rides, on any trips. It loads no bookings. */
  enquire(query: EnquiryQuery, options?: CallOptions): Promise<EnquiryResult[]> {
    return this.#calls.run("enquire", enquire, query, options);
  }

  /** Returns a hold or booking. Linearizable by default. */
  getHold(hold: api.HoldRef, options?: queries.ReadOptions): Promise<Hold> {
    return this.#calls.run("getHold", queries.getHold, hold, options);
  }

  /** Returns a seat's present owners and recent history. */
  explainSeat(query: queries.SeatQuery, options?: CallOptions): Promise<SeatExplanation> {
    return this.#calls.run("explainSeat", queries.explainSeat, query, options);
  }

  /** Translates the names of an earlier `namesId`. Fails with `NAMES_CHANGED` for an unknown id. */
  mapNames(query: NamesQuery, options?: CallOptions): Promise<NameMapping> {
    return this.#calls.run("mapNames", mapNames, query, options);
  }

  /** Lists trips by id. Each page is read when it is needed. */
  listTrips(
    filter: { prefix?: string } = {},
    options?: CallOptions,
  ): AsyncIterableIterator<TripSummary> {
    return this.#calls.list("listTrips", queries.listTrips, filter, options);
  }

  /** Lists the trips that can be boarded at a stop, earliest first. It loads no bookings. */
  listDepartures(filter: DepartureFilter, options?: CallOptions): AsyncIterableIterator<Departure> {
    return this.#calls.list("listDepartures", listDepartures, filter, options);
  }

  /** Lists holds and bookings by trip id and hold id. Each page is read when it is needed. */
  listHolds(filter: queries.HoldFilter, options?: CallOptions): AsyncIterableIterator<Hold> {
    return this.#calls.list("listHolds", queries.listHolds, filter, options);
  }

  /** Lists a trip's blocks by id. Each page is read when it is needed. */
  listBlocks(filter: { tripId: string }, options?: CallOptions): AsyncIterableIterator<Block> {
    return this.#calls.list("listBlocks", queries.listBlocks, filter, options);
  }

  /** Returns a trip's passenger list. `manifestCsv` renders it. */
  manifest(query: ManifestQuery, options?: CallOptions): Promise<Manifest> {
    return this.#calls.run("manifest", manifest, query, options);
  }

  /** Follows one trip. Throws `TRIP_NOT_FOUND` after the last change of a removed trip. */
  watch(query: WatchQuery, options: WatchOptions = {}): Watch {
    this.#calls.check("watch", query, options);
    return new Watch(this.#dispatcher, query, options);
  }

  /** Joins a consumer group of the change feed, creating it if necessary. */
  async consumer(group: GroupOptions, options: SubscriptionOptions = {}): Promise<Consumer> {
    this.#calls.check("consumer", group, options);
    return Consumer.join(this.#dispatcher, group, options);
  }

  /** Follows all shards without a group. `start` is resolved to offsets before this returns. */
  async tailFeed(start: FeedStart, options: TailOptions = {}): Promise<FeedTail> {
    this.#calls.check("start", start);
    this.#calls.check("tail options", options);
    return tailFeed(this.#dispatcher, start, options);
  }

  /** Follows the given shards from the `offsets` of an earlier tail. */
  resumeFeed(
    offsets: Iterable<readonly [shard: number, offset: bigint]>,
    options: TailOptions = {},
  ): FeedTail {
    this.#calls.check("offsets", offsets);
    this.#calls.check("tail options", options);
    return new FeedTail(this.#dispatcher, offsets, options);
  }

  /** Reads one batch of a shard's changes. */
  readFeed(query: FeedQuery, options?: CallOptions): Promise<FeedBatch> {
    return this.#calls.run("readFeed", readFeed, query, options);
  }

  /** Returns each shard's retained offsets and consumer groups. */
  async describeFeed(options?: CallOptions): Promise<groups.ShardFeed[]> {
    this.#calls.check("options", options ?? {});
    this.#dispatcher.lifecycle.checkOpen();
    return this.#dispatcher.operate((dispatcher) => groups.describeFeed(dispatcher, options));
  }

  /** Moves a group on one shard, creating it if necessary. Running consumers follow. */
  resetGroup(request: groups.ResetGroupRequest, options?: CallOptions): Promise<groups.GroupState> {
    return this.#calls.run("resetGroup", groups.resetGroup, request, options);
  }

  /** Removes a group, and returns whether it existed. A running consumer would create it again. */
  async deleteGroup(group: string, options?: CallOptions): Promise<boolean> {
    this.#calls.check("group", group, options);
    return groups.deleteGroup(this.#dispatcher, group, this.#dispatcher.shards, options);
  }

  /**
   * Refuses new calls and ends subscriptions. Waits for open guards, up to `closeTimeoutMs`, and
   * then for running calls. It does not wait for a guard from whose scope it is called.
   */
  close(): Promise<void> {
    return this.#dispatcher.lifecycle.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
