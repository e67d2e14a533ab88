//! The tree of blocks: subnets, pools, groups, hosts and classes, each with what it sets.
//!
//! A host or a class counts everywhere, wherever it stands. Its place only says from which blocks it inherits.

use std::collections::BTreeMap;

use ipnet::Ipv4Net;

use super::layers::Layer;
use super::syntax::Statement;
use super::{IscTranslator, definitions, hosts, pools};

/// The position of a block in [`IscDeclarations`].
pub type BlockId = usize;

/// The block that is the whole file.
pub const ROOT: BlockId = 0;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Pool,
    /// Pools inherit from the shared network, not from such a subnet.
    SharedSubnet,
    Other,
}

struct Block {
    parent: Option<BlockId>,
    role: Role,
    layers: Vec<Layer>,
    /// How many subnets inherit from it. A subnet counts itself.
    subnets: usize,
}

/// A statement with the block that it opens.
#[derive(Clone, Copy)]
pub struct Declared<'s> {
    pub statement: &'s Statement,
    pub block: BlockId,
}

pub struct Subnet<'s> {
    /// None for the subnet of a snippet, which is there already.
    pub statement: Option<&'s Statement>,
    pub block: BlockId,
    pub cidr: Ipv4Net,
    pub shared_network: Option<String>,
}

/// A `pool`, or a `range` outside of one.
pub struct Pool<'s> {
    pub statement: &'s Statement,
    pub block: BlockId,
    /// The subnet or the shared network around it.
    pub network: Option<BlockId>,
}

pub struct Class<'s> {
    pub name: String,
    /// A class can be declared again, to add to it.
    pub declarations: Vec<Declared<'s>>,
    pub subclasses: Vec<Declared<'s>>,
}

/// All that the files declare, in their order.
#[derive(Default)]
pub struct IscDeclarations<'s> {
    blocks: Vec<Block>,
    pub subnets: Vec<Subnet<'s>>,
    pub pools: Vec<Pool<'s>>,
    pub hosts: Vec<Declared<'s>>,
    pub classes: Vec<Class<'s>>,
    class_positions: BTreeMap<String, usize>,
}

impl<'s> IscDeclarations<'s> {
    /// A block and those around it, from the inside out, without the root.
    pub fn chain(&self, block: BlockId) -> impl Iterator<Item = BlockId> {
        std::iter::successors(Some(block), move |inner| self.blocks[*inner].parent)
            .filter(|block| *block != ROOT)
    }

    /// What these blocks set, in their order.
    pub fn layers(&self, blocks: impl IntoIterator<Item = BlockId>) -> Vec<&Layer> {
        let blocks = blocks.into_iter();
        blocks
            .flat_map(|block| &self.blocks[block].layers)
            .collect()
    }

    pub fn all_blocks(&self) -> std::ops::Range<BlockId> {
        0..self.blocks.len()
    }

    /// What a host or a class brings to a client in any subnet. dhcpd runs its blocks after those of the subnet, and
    /// skips those that the two share.
    pub fn brought_everywhere(&self, block: BlockId) -> Vec<&Layer> {
        let chain = self.chain(block);
        self.layers(chain.filter(|block| self.blocks[*block].subnets == 0))
    }

    /// What it brings only to clients whose address is from another subnet or pool than the one in which it stands.
    pub fn brought_elsewhere(&self, block: BlockId) -> Vec<&Layer> {
        let depends_on_address = |block: &BlockId| {
            let block = &self.blocks[*block];
            block.role != Role::Other || (1..self.subnets.len()).contains(&block.subnets)
        };
        self.layers(self.chain(block).filter(depends_on_address))
    }

    fn add_block(&mut self, parent: Option<BlockId>, role: Role) -> BlockId {
        self.blocks.push(Block {
            parent,
            role,
            layers: Vec::new(),
            subnets: 0,
        });
        self.blocks.len() - 1
    }

    /// Returns the position inside it.
    fn add_subnet(
        &mut self,
        statement: Option<&'s Statement>,
        cidr: Ipv4Net,
        outer: Position<'s>,
    ) -> Position<'s> {
        let role = match outer.shared_network {
            Some(_) => Role::SharedSubnet,
            None => Role::Other,
        };
        let block = self.add_block(Some(outer.block), role);
        let chain = Vec::from_iter(self.chain(block));
        for inherited in chain {
            self.blocks[inherited].subnets += 1;
        }
        self.subnets.push(Subnet {
            statement,
            block,
            cidr,
            shared_network: outer.shared_network.map(|shared| shared.statement.text(1)),
        });
        Position {
            block,
            network: Some(block),
            ..outer
        }
    }

    fn add_pool(&mut self, statement: &'s Statement, outer: Position<'s>) -> BlockId {
        let parent = outer
            .shared_network
            .map_or(outer.block, |shared| shared.block);
        let block = self.add_block(Some(parent), Role::Pool);
        self.pools.push(Pool {
            statement,
            block,
            network: outer.network,
        });
        block
    }

    fn add_class(&mut self, declared: Declared<'s>) {
        let name = declared.statement.text(1);
        if let Some(position) = self.class_positions.get(&name) {
            self.classes[*position].declarations.push(declared);
            return;
        }
        self.class_positions
            .insert(name.clone(), self.classes.len());
        self.classes.push(Class {
            name,
            declarations: vec![declared],
            subclasses: Vec::new(),
        });
    }

    /// None if it has no class. It inherits from that class, not from the block in which it stands.
    fn add_subclass(&mut self, statement: &'s Statement) -> Option<BlockId> {
        let position = *self.class_positions.get(&statement.text(1))?;
        let block = self.add_block(None, Role::Other);
        self.classes[position]
            .subclasses
            .push(Declared { statement, block });
        Some(block)
    }

    /// Adds a declaration without what is in its block. Returns the position inside it, or why dhcpd refuses it.
    fn declare(
        &mut self,
        statement: &'s Statement,
        outer: Position<'s>,
    ) -> Result<Position<'s>, &'static str> {
        let block = match statement.first() {
            "subnet" => {
                let problem = "This is no network with its mask. It is left out, with its block.";
                let cidr = definitions::network(statement).ok_or(problem)?;
                return Ok(self.add_subnet(Some(statement), cidr, outer));
            }
            "pool" | "range" => self.add_pool(statement, outer),
            "subclass" => {
                let problem = "No class of this name is declared before it, so it is left out.";
                self.add_subclass(statement).ok_or(problem)?
            }
            _ => self.add_block(Some(outer.block), Role::Other),
        };
        let mut inner = Position { block, ..outer };
        match statement.first() {
            "host" => self.hosts.push(Declared { statement, block }),
            "class" => self.add_class(Declared { statement, block }),
            "shared-network" => {
                inner.network = Some(block);
                inner.shared_network = Some(Declared { statement, block });
            }
            _ => {}
        }
        Ok(inner)
    }
}

/// Where a statement stands.
#[derive(Clone, Copy)]
struct Position<'s> {
    block: BlockId,
    /// The innermost subnet or shared network.
    network: Option<BlockId>,
    shared_network: Option<Declared<'s>>,
}

impl IscTranslator<'_, '_> {
    /// With a `subnet`, the statements stand in that one.
    pub(super) fn server<'s>(
        &mut self,
        statements: &'s [Statement],
        subnet: Option<Ipv4Net>,
    ) -> IscDeclarations<'s> {
        let mut server = IscDeclarations::default();
        let mut position = Position {
            block: server.add_block(None, Role::Other),
            network: None,
            shared_network: None,
        };
        if let Some(cidr) = subnet {
            position = server.add_subnet(None, cidr, position);
        }
        self.fill(&mut server, position, "", statements);
        server
    }

    /// Reads the statements of a block. `keyword` is the word that has opened it.
    fn fill<'s>(
        &mut self,
        server: &mut IscDeclarations<'s>,
        position: Position<'s>,
        keyword: &str,
        statements: &'s [Statement],
    ) {
        let mut parameters = Vec::new();
        for statement in statements {
            if describes(keyword, statement) {
                continue;
            }
            if !is_declaration(statement) {
                parameters.push(statement);
                continue;
            }
            match server.declare(statement, position) {
                Ok(inner) => self.fill(server, inner, statement.first(), statement.inner()),
                Err(problem) => self.refuse(statement, problem),
            }
            // These become nothing by themselves.
            if matches!(
                statement.first(),
                "group" | "shared-network" | "pool" | "class"
            ) {
                self.used(statement);
            }
        }
        server.blocks[position.block].layers = self.layers(&parameters);
    }
}

fn is_declaration(statement: &Statement) -> bool {
    match statement.first() {
        "range" | "subclass" => true,
        "subnet" | "shared-network" | "group" | "pool" | "host" | "class" => {
            statement.block.is_some()
        }
        _ => false,
    }
}

/// Whether a statement says who or what its block is. The module for that kind of block reads it.
fn describes(keyword: &str, statement: &Statement) -> bool {
    match keyword {
        "host" => hosts::identifies(statement) || statement.first() == "fixed-address",
        "class" => matches!(statement.first(), "match" | "spawn"),
        "pool" => pools::is_permit(statement) || statement.first() == "range",
        _ => false,
    }
}
