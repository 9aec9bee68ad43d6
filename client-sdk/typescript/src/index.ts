// The Seatgrid client for Node.js.

/// <reference lib="esnext.disposable" preserve="true" />

export type { Availability, AvailabilityQuery, Seller } from "./availability.js";
export type {
  Enquiry,
  EnquiryAnswer,
  EnquiryQuery,
  EnquiryResult,
  SaleStatus,
  ZonePlaces,
} from "./enquiries.js";
export type {
  BeginBundlePaymentRequest,
  Bundle,
  BundlePart,
  BundleRef,
  ConfirmBundleRequest,
  ExtendBundleRequest,
  HeldBundle,
  HoldBundleRequest,
} from "./bundles.js";
export { Client } from "./client.js";
export type * from "./commands/types.js";
export type { Departure, DepartureFilter } from "./departures.js";
export {
  CursorExpiredError,
  DeadlineExceededError,
  InternalError,
  InvalidRequestError,
  isSeatgridError,
  OverloadedError,
  RefusedError,
  SeatgridError,
  UnavailableError,
  UnknownOutcomeError,
  type AnyError,
  type BlockingSeat,
} from "./errors.js";
export type { ExchangeRequest, ReplacedBooking } from "./exchanges.js";
export type { Consumer, GroupOptions } from "./feed/consumer.js";
export type { GroupState, ResetGroupRequest, ShardFeed } from "./feed/groups.js";
export type { Delivery } from "./feed/lease.js";
export type { FeedBatch, FeedChange, FeedQuery, FeedStart } from "./feed/read.js";
export type { FeedTail, TailOptions } from "./feed/tail.js";
export type { GuardOptions, HoldGuard } from "./guard.js";
export { idFromKey, newId } from "./ids.js";
export { LayoutError } from "./layout/error.js";
export { parseLayout, readLayout, type LayoutFileOptions } from "./layout/file.js";
export type {
  CancelTripRequest,
  DeleteTripRequest,
  Receipt,
  SetChannelRequest,
  ClassChange,
  SetClassesRequest,
  SetClassRequest,
  Transferred,
  TransferRequest,
  TripUpdate,
  UpdateTripRequest,
} from "./management.js";
export type {
  BookingToLoad,
  LoadBookingsRequest,
  Loaded,
  LoadResult,
  SegmentToLoad,
} from "./loading.js";
export { manifestCsv, type Manifest, type ManifestQuery } from "./manifest.js";
export type {
  ChangeKind,
  ErrorCode,
  HoldState,
  LatePolicy,
  Legs,
  Position,
  SeatAttribute,
  SeatState,
} from "./model/basics.js";
export type {
  Channel,
  FareClass,
  Layout,
  Place,
  Row,
  SaleRules,
  Stop,
  Suspension,
  TripDefinition,
  Zone,
  ZoneMapping,
} from "./model/definition.js";
export type { Geometry, Section, Shape, ShapeKind } from "./model/geometry.js";
export type { ExchangeLinks } from "./model/links.js";
export type { NewBlock, StopPatch } from "./model/patches.js";
export type { HoldPlaces, ListsPlaces, Part, Segment } from "./model/places.js";
export type { TripProgress } from "./model/progress.js";
export type { MissingPlaces, Ride, RideGroup } from "./model/ride.js";
export type {
  Block,
  Change,
  DisplacedTotals,
  Hold,
  HoldLinks,
  Owner,
  OwnerState,
  RideChanges,
  Seat,
  SeatExplanation,
  SeatOwner,
  Totals,
  Trip,
  TripSummary,
} from "./model/state.js";
export type { NameMapping, NamesQuery } from "./names.js";
export type { CallOptions, ClientOptions, TlsOptions } from "./options.js";
export type {
  AllocationChange,
  ClassCarryOver,
  Move,
  Retiming,
  UnitChange,
  UpdatePlan,
  UpdatePreview,
  WaitlistChange,
} from "./plan.js";
export type { HoldFilter, ReadOptions, SeatQuery, TripQuery } from "./queries.js";
export type { LeftReason, NewRide, Rebooked, Rebooking, RebookRequest } from "./rebooking.js";
export type {
  AddedSeasonTrip,
  HoldSeasonRequest,
  Season,
  SeasonAvailability,
  SeasonQuery,
  UnservedTicket,
} from "./seasons.js";
export type { Subscription, SubscriptionOptions } from "./subscription.js";
export { SeatMapView, type ViewedTrip } from "./view/seat-map.js";
export type { Joined, WaitlistEntry, WaitlistFilter, WaitlistStatus } from "./waitlist.js";
export type { Watch, WatchEvent, WatchOptions, WatchQuery } from "./watch.js";
