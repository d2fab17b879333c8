mod external;
mod maintenance;
mod objects;
mod secrets;
mod world;
