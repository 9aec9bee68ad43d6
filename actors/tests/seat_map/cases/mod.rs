//! Scenarios for the rules of cluster versions 3 to 8.

mod after_close;
mod availability;
mod channels;
mod closed;
mod displacement;
mod encodings;
mod enquiries;
mod exchanges;
mod guards;
mod hall_edits;
mod inventory;
mod layout_files;
mod load;
mod names;
mod plans;
mod retries;
mod sale_rules;
mod seating;
mod selection;
mod stop_patches;
mod stops;
mod travel;
mod trip;
mod updates;
mod vehicle_swaps;
mod waitlist;
